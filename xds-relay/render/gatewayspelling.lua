-- Makes the gateway and the service read the same path and headers. The metadata of the front's route says what the service allows.

-- Returns what is wrong with a path, if anything.
local function fault_of(path, slashes)
  if path:find("%%5[cC]") then return "the path has %5C" end
  local decoded, escaped = path:gsub("%%2[fF]", "/")
  if escaped == 0 then return nil end
  if not slashes then return "the path has %2F, and the service's policy lacks spec.gateway.allowEscapedSlashes" end
  -- A server that decodes first would leave the public paths. Servlet containers read ..; as .. too.
  decoded = decoded:gsub("%%2[eE]", "."):gsub("%%3[bB]", ";") .. "/"
  if decoded:find("/%.%.?[/;]") then return "the path has . or .. between escaped slashes" end
end

function envoy_on_request(handle)
  local headers = handle:headers()
  local path = (headers:get(":path") or ""):match("^[^?]*")
  local wrong = path:find("%", 1, true) and fault_of(path, handle:metadata():get("slashes"))
  if wrong then return handle:respond({[":status"] = "400", ["content-type"] = "text/plain"}, "pentad: " .. wrong .. "\n") end

  local odd = {}
  for name in pairs(headers) do
    if name:find("_", 1, true) then odd[name] = true end
  end
  if not next(odd) then return end
  local allowed = handle:metadata()
  local underscores, key = allowed:get("underscores"), allowed:get("key") or ""
  for name in pairs(odd) do
    if not underscores or name ~= key and name:gsub("_", "-") == key:gsub("_", "-") then headers:remove(name) end
  end
end
