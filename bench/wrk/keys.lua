-- Requests for wrk: one method, or nine GETs to a PUT, to keys in random order. Prints one line of JSON at the end.
-- Arguments: method, number of keys, bytes of the value, query string, Authorization header, body of a PUT instead of a value,
-- Connection header. The last four may be empty. With 0 keys, each request names a new one.
dofile(debug.getinfo(1, 'S').source:match('^@(.*/)') .. 'result.lua')

local LETTERS = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_'
-- Values are slices of so many random letters. That is far more than a compressor looks back.
local POOL_BYTES = 1024 * 1024
-- So that a write never brings the value that its key has.
local ROUNDS = 2

local requests, uses, keys, at = {}, {}, 0, 0
local build

local function random_letters(bytes)
  local letters = {}
  for i = 1, bytes do
    local n = math.random(#LETTERS)
    letters[i] = LETTERS:sub(n, n)
  end
  return table.concat(letters)
end

function init(args)
  local method, bytes, query, form = args[1], tonumber(args[3]), args[4], args[6]
  keys = tonumber(args[2])
  if args[5] ~= '' then wrk.headers['Authorization'] = args[5] end
  if args[7] ~= '' then wrk.headers['Connection'] = args[7] end
  local pool = random_letters(POOL_BYTES + bytes)
  local run = os.time()
  build = function(i)
    local path = '/v2/keys/bench/' .. (keys > 0 and i % keys or run .. '-' .. i) .. query
    local writes = method == 'PUT' or (method == 'mixed' and i % 10 == 0)
    wrk.headers['Content-Type'] = writes and 'application/x-www-form-urlencoded' or nil
    if not writes then return wrk.format('GET', path) end
    local from = math.random(POOL_BYTES)
    return wrk.format('PUT', path, nil, form ~= '' and form or 'value=' .. pool:sub(from, from + bytes - 1))
  end
  -- Built before the start where they can be, so that wrk takes little of the machine.
  for i = 0, keys * ROUNDS - 1 do requests[i] = build(i) end
end

function request()
  at = at + 1
  if keys == 0 then return build(at) end
  local key = math.random(keys) - 1
  uses[key] = (uses[key] or 0) + 1
  return requests[key + keys * (uses[key] % ROUNDS)]
end
