-- Runs for the response of each attempt. The router repeats a request if the response has x-pentad-cell. So the header stays only in the
-- first refusal of a guard that names another cell, and that cell becomes the cluster of the next attempts.
function envoy_on_response(handle)
  local headers = handle:headers()
  local cell = headers:get("x-pentad-cell")
  if not cell then return end
  local info = handle:streamInfo()
  local refused = headers:get(":status") == "421" or headers:get("grpc-status") == "9"
  if not refused or headers:get("x-pentad-reason") ~= "WRONG_CELL" or info:dynamicMetadata():get("pentad.dev.retry") then
    return headers:remove("x-pentad-cell")
  end
  local cluster = {cluster_name = info:routeName() .. "/" .. cell, weight = 1}
  info:dynamicMetadata():set("pentad.dev.retry", "priority_groups", {{name = "named", clusters = {cluster}}})
end
