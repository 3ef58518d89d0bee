-- Writes rows, a part of a sweep, or a cursor, if the outlet still has the right to. names.go explains the keys and ranks.
local call, try, sub, byte, type, ARGV = redis.call, redis.pcall, string.sub, string.byte, type, ARGV
local head = KEYS[1]
local region, token, serial, epoch, cursor = ARGV[1], ARGV[2], tonumber(ARGV[3]), ARGV[4], ARGV[5]
local ttl, global, sessions, keep, swept = tonumber(ARGV[6]), ARGV[7] == '1', ARGV[8] == '1', tonumber(ARGV[9]), ARGV[10]
local sweep, after, bookmark = ARGV[11], ARGV[12], ARGV[13]
local firstRow, sweepStep = 14, 500
local earlier, windowsOf = 'watershed:@earlier:', keep > 0 and 'watershed:@latest:' or 'watershed:@sessions:'

local found = call('HMGET', head, 'epoch', 'serial ' .. region, 'token ' .. region)
if epoch ~= '' and found[1] and found[1] > epoch then return {'epoch', found[1]} end
if serial > 0 and (tonumber(found[2]) or 0) < serial then return {'lost', ''} end
if token ~= '' and found[3] ~= token then return {'fenced', ''} end
-- A full server refuses a script's first write, and no later one.
call('HINCRBY', head, 'serial ' .. region, 1)

-- The parts of a rank.
local function generation(rank) return sub(rank, 1, 10) end
local function finish(rank) return sub(rank, 11, 25) end
local function version(rank) return sub(rank, 26, 65) end
local function revision(rank) return sub(rank, 46, 65) end
local function start(rank) return sub(rank, 67, 81) end
local function expires(rank) return byte(rank, 82) == 48 end

local function rankAt(name)
  local rank = try('HGET', name, 'rank')
  if type(rank) == 'table' then error({err = rank.err .. ' (key ' .. sub(name, 1, 200) .. ')'}) end
  return rank
end

-- A row of another generation is of a job that was deleted.
local function replaces(rank, old) return rank >= old or generation(rank) ~= generation(old) end
local function sameWindow(a, b) return finish(a) == finish(b) and start(a) == start(b) end
local function lower(old, rank) return generation(old) ~= generation(rank) or version(old) < version(rank) end

local function expire(name, windowEnd)
  if global then return call('PEXPIRE', name, ttl) end
  call('PEXPIREAT', name, string.format('%.0f', windowEnd - 62135596800000 + ttl)) -- ranks count from the year 1
end

local function put(name, rank, row)
  local old = rankAt(name)
  if old and not replaces(rank, old) then return false end
  call('HSET', name, 'row', row, 'rank', rank)
  if ttl > 0 then
    expire(name, finish(rank))
  elseif old and (keep > 0 or expires(old)) then -- the sink may have had a ttl
    call('PERSIST', name)
  end
  return true
end

-- list adds a name to an index. Rows expire without leaving theirs, so each addition looks at two others.
local function list(index, name, rank)
  call('ZADD', index, finish(rank), name)
  if ttl == 0 then return call('PERSIST', index) end
  expire(index, call('ZRANGE', index, -1, -1, 'WITHSCORES')[2])
  for _, other in ipairs(call('ZRANDMEMBER', index, 2)) do
    if call('EXISTS', other) == 0 then call('ZREM', index, other) end
  end
end

-- split returns the index of a key's windows, and the name under which readers find its latest row.
local function split(name)
  local key = string.match(name, '^(.*):%d%d%d%d%-%d%d%-%d%dT[%d:.]+Z$')
  if keep > 0 then key = sub(key, #earlier + 1) end
  return windowsOf .. key, key
end

-- unlink removes what points to a row that has an alias. Another shard may have written it.
local function unlink(name)
  local links = call('HMGET', name, 'alias', 'index')
  if not links[1] then return end
  call('DEL', links[1])
  call('ZREM', links[2], name)
end

-- link makes an alias the only one of a row.
local function link(alias, name, rank)
  unlink(name)
  call('HSET', name, 'alias', alias, 'index', swept)
  call('HSET', alias, 'name', name)
  if ttl > 0 then
    expire(name, finish(rank)) -- put may have ended it already
    expire(alias, finish(rank))
  end
end

local function forget(index, name)
  if swept ~= '' then unlink(name) end
  call('DEL', name)
  if index then call('ZREM', index, name) end
  if swept ~= '' then call('ZREM', swept, name) end
end

-- remove removes a row with the rank old. If that was its key's latest, the one before takes its place.
local function remove(name, old)
  if not sessions and keep == 0 then return forget(nil, name) end
  local index, key = split(name)
  forget(index, name)
  local shown = keep > 0 and rankAt(key)
  if not shown or not sameWindow(shown, old) then return end
  call('DEL', key)
  for _, other in ipairs(call('ZREVRANGE', index, 0, -1)) do
    local fields = call('HMGET', other, 'rank', 'row')
    if fields[1] then return put(key, fields[1], fields[2]) end
  end
end

-- A session replaces the lower ones that it overlaps, and a retraction removes those within its bounds.
local function displace(name, rank, retracted)
  local index, from = split(name), start(rank)
  while true do
    local other = call('ZRANGEBYSCORE', index, '(' .. from, '+inf', 'WITHSCORES', 'LIMIT', 0, 1)
    local old = other[1] and rankAt(other[1])
    if not other[1] or old and start(old) >= finish(rank) then return end
    if old and lower(old, rank) and (not retracted or start(old) >= start(rank) and finish(old) <= finish(rank)) then remove(other[1], old) end
    from = other[2]
  end
end

local function retract(name, rank)
  local old = rankAt(name)
  if not old and keep > 0 then old = rankAt(select(2, split(name))) end -- a generation that kept no earlier rows has written it
  if old and sameWindow(rank, old) and replaces(rank, old) then remove(name, old) end
end

-- A switch may give a global row's name to a row of another shard. Their epochs can't be compared, but the switch has raised revisions.
local function takesOver(name, rank, alias)
  local old = rankAt(name)
  local links = old and call('HMGET', name, 'alias', 'index')
  if not old or not links[1] or links[1] == alias or links[2] == swept or generation(old) ~= generation(rank) then return true end
  if revision(rank) < revision(old) then return false end
  forget(nil, name)
  return true
end

local function add(name, rank, row, alias)
  if global and alias ~= '' and not takesOver(name, rank, alias) then return end
  if not put(name, rank, row) then return end
  if alias ~= '' then link(alias, name, rank) end
  if swept ~= '' then list(swept, name, rank) end
  if not sessions and keep == 0 then return end
  local index, key = split(name)
  list(index, name, rank)
  if keep == 0 then return end
  put(key, rank, row)
  for _, other in ipairs(call('ZRANGE', index, 0, -keep - 1)) do forget(index, other) end
end

if swept == '' and not sessions and keep == 0 then add = put end
for i = firstRow, #ARGV, 4 do
  local name, rank, row, alias = ARGV[i], ARGV[i + 1], ARGV[i + 2], ARGV[i + 3]
  if name == '' then name = call('HGET', alias, 'name') end
  if name and sessions then displace(name, rank, row == '') end
  if row ~= '' then
    add(name, rank, row, alias)
  elseif name then
    retract(name, rank)
  end
end

-- A sweep continues behind the last row that it has left standing.
if sweep ~= '' then
  local from = math.max(call('ZCOUNT', swept, '-inf', after), (call('ZRANK', swept, bookmark) or -1) + 1)
  local to = call('ZCOUNT', swept, '-inf', finish(sweep))
  for _, name in ipairs(from < to and call('ZRANGE', swept, from, math.min(to, from + sweepStep) - 1) or {}) do
    local old = rankAt(name)
    if not old then
      call('ZREM', swept, name)
    elseif generation(old) == generation(sweep) and version(old) < version(sweep) then
      remove(name, old)
    else
      bookmark = name
    end
  end
  if to > from + sweepStep then return {'more', bookmark} end
end

if cursor ~= '' then call('HSET', head, 'cursor ' .. region, cursor) end
return {'ok', ''}
