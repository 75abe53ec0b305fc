-- Runs only for a request without a route. It chooses the route of the directory, on which the next filter waits for the service.
-- demand.go defines the constants.

-- The same as listedIn in directory.go.
local function listed_in(service)
  local sum = 0
  for i = 1, #service do
    sum = (sum * 31 + service:byte(i)) % 65521
  end
  return sum % parts
end

function envoy_on_request(handle)
  local headers = handle:headers()
  local host = headers:get(":authority")
  local service = #host <= 300 and (host:match("^[a-z0-9.-]+$") or host:match("^([a-z0-9.-]+):%d+$")) or ""
  if service:sub(-#domain) == domain then
    service = service:sub(1, -#domain - 1)
  end
  headers:replace(":authority", directory .. listed_in(service))
  headers:replace(header, marker .. service)
  handle:clearRouteCache()
  -- Reading the metadata makes Envoy choose the route. It keeps this route when the headers are restored.
  if handle:metadata():get("listed") then
    handle:streamInfo():dynamicMetadata():set(filter, "listed", true)
  end
  headers:replace(":authority", host)
  headers:remove(header)
end
