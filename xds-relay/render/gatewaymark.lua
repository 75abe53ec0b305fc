-- Checks the mark of a load test. The tables of gatewaymark.go precede this text.

-- The constants of SHA-256 are the fractions of the roots of the first primes (FIPS 180-4, sections 4.2.2 and 5.3.3).
local round_constants, initial_hash = {}, {}
for n = 2, 311 do
  local divisor = 2
  while n % divisor ~= 0 do divisor = divisor + 1 end
  if divisor == n then
    table.insert(round_constants, math.floor(n ^ (1 / 3) % 1 * 2 ^ 32))
    if #initial_hash < 8 then table.insert(initial_hash, math.floor(math.sqrt(n) % 1 * 2 ^ 32)) end
  end
end

-- Returns the SHA-256 of at most 55 bytes in hexadecimal (section 6.2.2). Envoy gives scripts no hash function.
local function sha256(text)
  local band, xor, rotate = bit.band, bit.bxor, bit.ror
  local block, w = text .. "\128" .. ("\0"):rep(59 - #text), {[16] = 8 * #text}
  for t = 1, 15 do
    local a, b, c, d = block:byte(4 * t - 3, 4 * t)
    w[t] = ((a * 256 + b) * 256 + c) * 256 + d
  end
  for t = 17, 64 do
    local x, y = w[t - 15], w[t - 2]
    w[t] = bit.tobit(w[t - 16] + xor(rotate(x, 7), rotate(x, 18), bit.rshift(x, 3)) + w[t - 7] + xor(rotate(y, 17), rotate(y, 19), bit.rshift(y, 10)))
  end
  local a, b, c, d, e, f, g, h = unpack(initial_hash)
  for t = 1, 64 do
    local t1 = h + xor(rotate(e, 6), rotate(e, 11), rotate(e, 25)) + xor(band(e, f), band(bit.bnot(e), g)) + round_constants[t] + w[t]
    local t2 = xor(rotate(a, 2), rotate(a, 13), rotate(a, 22)) + xor(band(a, b), band(a, c), band(b, c))
    a, b, c, d, e, f, g, h = bit.tobit(t1 + t2), a, b, c, bit.tobit(d + t1), e, f, g
  end
  local words = {a, b, c, d, e, f, g, h}
  for i = 1, 8 do words[i] = bit.tohex(words[i] + initial_hash[i]) end
  return table.concat(words)
end

-- verified has the credential for a hash, once a request has shown it. LuaJIT interns strings, so it compares them in constant time.
local verified = {}

local function is_credential(value, hash)
  if not hash or #value ~= mark.length then return false end
  if not verified[hash] and sha256(value) == hash then verified[hash] = value end
  return verified[hash] == value
end

-- Does the same as route.Rules.IsReserved.
local function is_reserved(key, unitization)
  local reserved = unitization.reserved
  if not unitization.form then key = key:match("^0*(.*)") end
  return #key == reserved.length and key:sub(1, #reserved.prefix) == reserved.prefix
end

-- Sets or removes the mark. Returns a reason and a message if the request must be refused. key is nil if the request has none.
local function check_mark(headers, service, key, unitization)
  local value = headers:get(mark.wanted)
  if value then headers:remove(mark.wanted) end
  -- A credential in quotes or after a word is wrong, but its request must not become a real one.
  local marked = value ~= nil and value:find(mark.prefix, 1, true) ~= nil
  if marked then
    headers:replace(mark.header, value) -- before a refusal too, which metrics then leave out
    if not is_credential(value, credentials[service]) then
      return "BAD_MARK", "no load test with this credential runs for this service: stop sending"
    end
  end
  if not key or not unitization.reserved or is_reserved(key, unitization) == marked then return nil end
  if marked then return "BAD_MARK", "the request of a load test needs a key of the Unitization's spec.reservedKeys" end
  return "MARK_MISSING", "this key is reserved for load tests, and needs a credential in " .. mark.header
end

local function forbid(handle, headers, service, reason, message)
  handle:streamInfo():dynamicMetadata():set("pentad.dev", "service", service) -- for metrics and logs
  local answer = {[":status"] = "403", ["x-pentad-reason"] = reason}
  if (headers:get("content-type") or ""):sub(1, 16) == "application/grpc" then return handle:respond(answer, "pentad: " .. message) end
  answer["content-type"] = "application/json"
  return handle:respond(answer, '{"error":{"message":"pentad: ' .. message .. '","reason":"' .. reason .. '","status":"FAILED_PRECONDITION"}}\n')
end

