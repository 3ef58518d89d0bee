-- Fences the earlier outlets of a head, and returns the region's cursor with the new outlet's serial number.
local call, head = redis.call, KEYS[1]
local region, token, epoch, alone, evicted, fencesOthers = ARGV[1], ARGV[2], ARGV[3], ARGV[4] == '1', ARGV[5], ARGV[6] == '1'

local found = call('HMGET', head, 'epoch', 'alone', 'evicted ' .. region)
if epoch ~= '' and found[1] and found[1] > epoch then return {'epoch', found[1]} end
if alone and found[2] and found[2] ~= region then return {'taken', found[2]} end

local serial = call('HINCRBY', head, 'serial ' .. region, 1)
call('HSET', head, 'token ' .. region, token)
if epoch ~= '' then call('HSET', head, 'epoch', epoch) end
if fencesOthers and found[2] and found[2] ~= region then call('HDEL', head, 'token ' .. found[2]) end
if alone or fencesOthers then call('HSET', head, 'alone', region) end
if evicted ~= '' and found[3] ~= evicted then -- rows may be gone that the cursor stands for
  call('HDEL', head, 'cursor ' .. region)
  call('HSET', head, 'evicted ' .. region, evicted)
end
return {'ok', call('HGET', head, 'cursor ' .. region) or '', string.format('%d', serial)}
