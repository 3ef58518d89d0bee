package stages

import (
	"fmt"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
)

// versioned returns a version of a job, counted from 0. Each version lacks rows that the others have.
type versioned func(number int) job

// spent sums the orders of each account under its branch at the time. A late change of the table moves them to another row.
func spent(number int) job {
	return job{"spent", fmt.Sprintf(`
# version %d
stages:
  found:
    sources: [{as: o, %s, key: {id: account}}, {as: a, %s}]
    join: {type: inner, lookup: a}
    select: {account: o.account, branch: a.branch, amount: o.amount}
sources: [{stage: found, key: [account, branch], aggregates: {total: sum(amount)}}]
window: {tumbling: 2s}`+patient,
		number, strings.Replace(orderSource, "account >= 0", fmt.Sprint("account >= 0 && account != ", number), 1), accountSource),
		[]string{"account", "branch"}, []string{"window_end", "account", "branch", "total"},
		func(m *model, add func(...any)) { m.spent(number, add) }}
}

func (m *model) spent(without int, add func(...any)) {
	type row struct {
		end             int64
		account, branch int
	}
	totals := map[row]int{}
	for _, o := range m.orders {
		if a := m.asOf(o.Account, o.TS); a != nil && o.Account != without {
			totals[row{endOf(o), o.Account, a.Branch}] += o.Amount
		}
	}
	for r, total := range totals {
		add(r.end, r.account, r.branch, total)
	}
}

// holdings sums the table by branch. Its versions share their first stage, unlike those of spent.
func holdings(number int) job {
	return job{"holdings", fmt.Sprintf(`
# version %d
stages:
  accounts: {sources: [{%s}], select: {branch: branch, balance: balance}}
sources: [{stage: accounts, where: "branch != %[1]d", key: [branch], aggregates: {n: count(), total: sum(balance)}}]`,
		number, accountSource),
		[]string{"branch"}, []string{"branch", "n", "total"},
		func(m *model, add func(...any)) {
			m.branches(func(values ...any) {
				if values[0] != number {
					add(values...)
				}
			})
		}}
}

// behind returns the job that reads the topic of spent, and sums its rows by branch.
func behind(spent job) job {
	return job{"behind", `
stages:
  read:
    sources: [{topic: spent-rows, format: json, table: true, envelope: rows}]
    select: {branch: key.branch, total: total}
sources: [{stage: read, key: [branch], aggregates: {n: count(), total: sum(total)}}]`,
		[]string{"branch"}, []string{"branch", "n", "total"},
		func(m *model, add func(...any)) {
			count, total := map[any]int{}, map[any]int{}
			spent.rows(m, func(values ...any) {
				branch := values[2]
				count[branch]++
				total[branch] += values[3].(int)
			})
			for branch, n := range count {
				add(branch, n, total[branch])
			}
		}}
}

// numberOf returns the version that a job's file is.
func numberOf(file []byte) (number int, err error) {
	_, rest, _ := strings.Cut(string(file), "# version ")
	if _, err := fmt.Sscan(rest, &number); err != nil {
		return 0, fmt.Errorf("the file %.40q is no version of the job: %w", file, err)
	}
	return number, nil
}

// segment gives the windows that end after a time to a version.
type segment struct {
	after  int64
	number int
}

// timeline has segments in the order of their times.
type timeline []segment

func (t timeline) String() string {
	return strings.Join(lists.Map(t, func(s segment) string { return fmt.Sprintf("version %d after %d", s.number, s.after) }), ", ")
}

// of returns the job that has each window from the version that serves it. No window is lost: the first version has all earlier ones.
func (t timeline) of(version versioned) job {
	j := version(t[len(t)-1].number)
	if !j.windowed() {
		return j
	}
	j.rows = func(m *model, add func(...any)) {
		for i, s := range t {
			version(s.number).rows(m, func(values ...any) {
				if end := values[0].(int64); (i == 0 || s.after < end) && (i == len(t)-1 || end <= t[i+1].after) {
					add(values...)
				}
			})
		}
	}
	return j
}
