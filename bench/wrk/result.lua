-- The line of JSON that each script for wrk prints at its end.
function done(summary, latency)
  local e = summary.errors
  io.write(string.format(
    '\n{"operations":%d,"seconds":%.6f,"p50Ms":%.4f,"p99Ms":%.4f,"p999Ms":%.4f,"errors":%d,"bytes":%.0f}\n',
    summary.requests, summary.duration / 1e6, latency:percentile(50) / 1e3, latency:percentile(99) / 1e3,
    latency:percentile(99.9) / 1e3,
    e.connect + e.read + e.write + e.status + e.timeout, summary.bytes))
end
