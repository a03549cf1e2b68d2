-- Argo CD health check for CCFNetwork (ccf.dev). To install it, see docs/operate/gitops.md.
-- For the meaning of each result, see docs/reference/conditions.md.
-- The script uses Lua 5.1 without the string and math libraries, which Argo CD disables by default.
local health = { status = "Progressing", message = "The operator has not reconciled this network yet." }

local status = obj.status
if status == nil or status.conditions == nil then
  return health
end

local generation = obj.metadata.generation
if generation ~= nil and status.observedGeneration ~= generation then
  health.message = "The operator has not reconciled the latest change yet."
  return health
end

local conditions = {}
for _, condition in ipairs(status.conditions) do
  conditions[condition.type] = condition
end

local function is_true(kind)
  return conditions[kind] ~= nil and conditions[kind].status == "True"
end

local function health_from(code, kind)
  health.status = code
  local condition = conditions[kind]
  if condition ~= nil and condition.message ~= nil and condition.message ~= "" then
    health.message = condition.reason .. ": " .. condition.message
  else
    health.message = status.message or ""
  end
  return health
end

if obj.metadata.deletionTimestamp ~= nil then
  return health_from("Progressing", "Ready")
end
if is_true("Stalled") then
  return health_from("Degraded", "Stalled")
end
if is_true("GovernanceRequired") then
  -- A sync wave waits for a Suspended resource, so a routine vote would block later commits, including a revert.
  local serves = (status.phase == "Running" or status.phase == "Degraded") and is_true("QuorumHealthy")
  return health_from(serves and "Healthy" or "Suspended", "GovernanceRequired")
end
if is_true("Reconciling") or not is_true("Ready") then
  return health_from("Progressing", "Reconciling")
end
return health_from("Healthy", "Ready")
