/* A start from old disks, with two regions and a witness. Region 0 owns epoch 1; region 1 may take over with epoch 2. Region 0's
 * disks are copied at any time, and it is started from the copy at any later time. Any member may be silent at any time.
 * Checked: region 0 acknowledges nothing after that start if the witness had promised a later epoch than its own; no entry id
 * names two entries; and an acknowledged entry that leaves region 1's log is in its ledger.
 *
 * An entry is a byte: its epoch, its kind, and whether it was written after the start.
 *
 * Each of the names below is a mistake that must break it; mistakes.sh sees that it does:
 *   TRUSTS_OLD_DISKS       the owner goes on as its disks say
 *   MAJORITY_KEEPS_EPOCH   it keeps its epoch although a member is silent
 *   VOTE_NOT_ASKED         it moves to a new epoch without a vote
 *   CONFIRMED_NOT_LISTED   a ledger lists only entries that were not known to be confirmed
 */
#define LENGTH 5
#define WRITE 0
#define ALONE 1 /* a control entry: the other region is behind */
#define BOTH 2  /* a control entry: both regions are copies */
#define ENTRY(e, kind) ((e) * 8 + (kind) * 2 + started)
#define EPOCH(x) ((x) / 8)
#define KIND(x) (((x) / 2) & 3)
#define AT(r, p) log[(r) * (LENGTH + 1) + (p)]
#define IMAGE 2
#define WITNESS 2
#define ID(r) (EPOCH(AT(r, last[r])) * 8 + last[r])

/* Durable. Logs count from 1; the third is the copy of region 0's. The witness holds one control entry. */
byte log[3 * (LENGTH + 1)];
byte last[3];
byte promised[3];
byte imagePromised, imageConfirmed;
byte witnessID;
byte confirmed[2];
byte ledger; /* of region 1, by position */

bool owns[2];
bool started, checking;

/* Ghosts: the positions of region 1's log that were acknowledged, and whether region 0 was outvoted at its start. */
byte acknowledged;
bool outvoted;

byte i, control;

inline copy(to, from) {
	for (i : 1 .. LENGTH) { AT(to, i) = AT(from, i) }
	last[to] = last[from];
	i = 0
}

/* control becomes the position of a region's last control entry. */
inline lastControl(r) {
	control = last[r];
	do
	:: KIND(AT(r, control)) == WRITE -> control--
	:: else -> break
	od
}

inline append(r, kind) {
	last[r]++;
	AT(r, last[r]) = ENTRY(promised[r], kind)
}

/* An owner begins an epoch with the members that it has. */
inline begin(r, e) {
	promised[r] = e; owns[r] = true;
	lastControl(r);
	append(r, KIND(AT(r, control)));
	control = 0
}

/* The other region takes an owner's log, and cuts off what differs from it. */
inline replicate(r, o) {
	for (i : 1 .. LENGTH) {
		if
		:: i <= last[o] && AT(o, i) != AT(r, i) ->
			assert(i > last[r] || EPOCH(AT(o, i)) != EPOCH(AT(r, i)));
			if
#ifdef CONFIRMED_NOT_LISTED
			:: o == 1 && i > confirmed[o] -> ledger = ledger | 1 << i
#else
			:: o == 1 -> ledger = ledger | 1 << i
#endif
			:: else
			fi;
			assert(o == 0 || (acknowledged & ~ledger & 1 << i) == 0)
		:: else
		fi
	}
	copy(o, r);
	promised[o] = promised[r]; owns[o] = false; confirmed[o] = confirmed[r];
	checking = checking && o == 1
}

/* An owner confirms its log: with the other region, or alone once the witness has recorded that. */
inline confirm(r) {
	lastControl(r);
	if
	:: ID(1 - r) == ID(r) ||
			KIND(AT(r, control)) == ALONE && (confirmed[r] >= control || witnessID == EPOCH(AT(r, control)) * 8 + control) ->
		assert(!(r == 0 && outvoted && last[0] > confirmed[0]));
		confirmed[r] = last[r];
		for (i : 1 .. LENGTH) {
			if
			:: i <= last[r] && AT(1, i) == AT(r, i) -> acknowledged = acknowledged | 1 << i
			:: else
			fi
		}
		i = 0
	:: else
	fi;
	control = 0
}

#define ACTS(r) (owns[r] && !(r == 0 && checking))
#define OWNER(r) \
	:: d_step { ACTS(r) && last[r] < LENGTH -> append(r, WRITE) } \
	:: d_step { ACTS(r) && last[r] < LENGTH && confirmed[r] == last[r] -> append(r, ALONE) } \
	:: d_step { ACTS(r) && last[r] < LENGTH && confirmed[r] == last[r] && ID(1 - r) == ID(r) -> append(r, BOTH) } \
	:: d_step { ACTS(r) && promised[1 - r] <= promised[r] -> replicate(r, 1 - r) } \
	:: d_step { ACTS(r) && promised[WITNESS] <= promised[r] -> \
		lastControl(r); promised[WITNESS] = promised[r]; witnessID = EPOCH(AT(r, control)) * 8 + control; control = 0 } \
	:: d_step { ACTS(r) -> confirm(r) }

/* The answers to region 0's check. */
#define OTHER_AGREES (promised[1] <= promised[0] && ID(1) <= ID(0))
#define WITNESS_AGREES (promised[WITNESS] <= promised[0] && witnessID <= ID(0))
#ifdef MAJORITY_KEEPS_EPOCH
#define KEEPS (OTHER_AGREES || WITNESS_AGREES)
#else
#define KEEPS (OTHER_AGREES && WITNESS_AGREES)
#endif
#ifdef VOTE_NOT_ASKED
#define VOTES true
#else
#define VOTES WITNESS_AGREES
#endif

active proctype world() {
	d_step {
		owns[0] = true; promised[0] = 1; append(0, BOTH); confirmed[0] = 1;
		replicate(0, 1);
		promised[WITNESS] = 1; witnessID = ID(0)
	}
	do
	OWNER(0) OWNER(1)
	/* Region 1 takes over with the witness, unless it is behind. */
	:: d_step { promised[1] == 1 && promised[WITNESS] == 1 && last[1] < LENGTH && witnessID <= ID(1) ->
		lastControl(1);
		if
		:: KIND(AT(1, control)) == BOTH -> promised[WITNESS] = 2; begin(1, 2)
		:: else -> control = 0
		fi }
	:: d_step { !started && last[IMAGE] == 0 && owns[0] -> copy(IMAGE, 0); imagePromised = promised[0]; imageConfirmed = confirmed[0] }
	:: d_step { !started && last[IMAGE] > 0 ->
		copy(0, IMAGE); promised[0] = imagePromised; confirmed[0] = imageConfirmed;
		started = true; owns[0] = true; outvoted = promised[WITNESS] > promised[0];
#ifndef TRUSTS_OLD_DISKS
		checking = true
#endif
	}
	:: d_step { checking && KEEPS -> checking = false }
	:: d_step { checking && last[0] < LENGTH && VOTES -> checking = false; promised[WITNESS] = 3; begin(0, 3) }
	od
}
