-- Prepared requests for wrk, sent in turn.
-- Arguments: the time before which nothing is sent, and a file for each thread, with a zero byte between its requests.
dofile(debug.getinfo(1, 'S').source:match('^@(.*/)') .. 'result.lua')

local ffi = require('ffi')
ffi.cdef('int gettimeofday(long *time, void *zone);')

local threads, requests, at, has_begun = {}, {}, 0, false

local function now_ms()
  local time = ffi.new('long[2]')
  ffi.C.gettimeofday(time, nil)
  return tonumber(time[0]) * 1000 + tonumber(time[1]) / 1000
end

function setup(thread)
  threads[#threads + 1] = thread
  thread:set('place', #threads)
end

function init(args)
  local file = assert(io.open(args[place + 1], 'rb'))
  for one in file:read('*a'):gmatch('%Z+') do requests[#requests + 1] = one end
  file:close()
  from_ms = math.max(tonumber(args[1]), now_ms())
end

function delay()
  has_begun = has_begun or now_ms() >= from_ms
  return has_begun and 0 or math.max(0, from_ms - now_ms())
end

function request()
  at = at % #requests + 1
  return requests[at]
end

local report = done
function done(summary, latency)
  summary.duration = (now_ms() - threads[1]:get('from_ms')) * 1000
  report(summary, latency)
end
