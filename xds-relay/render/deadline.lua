-- Tells the callee how long its caller waits: for the route's limit, or for the caller's own if that is shorter.
local milliseconds = {H = 3600000, M = 60000, S = 1000, m = 1, u = 1e-3, n = 1e-6}

-- A gRPC server resets the stream at its deadline, and Envoy reports that as UNAVAILABLE. So Envoy's own timer must end first.
local margin = 20

function envoy_on_request(handle)
  local headers, limit = handle:headers(), handle:filterContext():get("ms")
  if (headers:get("content-type") or ""):sub(1, 16) == "application/grpc" then
    local number, unit = (headers:get("grpc-timeout") or ""):match("^(%d+)([HMSmun])$")
    if not number or tonumber(number) == 0 or tonumber(number) * milliseconds[unit] > limit + margin then
      headers:replace("grpc-timeout", string.format("%dm", limit + margin))
    end
    return
  end
  local left = tonumber((headers:get("x-pentad-timeout-ms") or ""):match("^%d+$"))
  if left and left < limit then
    limit = math.max(left, 1)
    headers:replace("x-envoy-upstream-stream-duration-ms", string.format("%d", limit))
  end
  headers:replace("x-pentad-timeout-ms", string.format("%d", limit))
end
