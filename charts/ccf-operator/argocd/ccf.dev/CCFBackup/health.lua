-- Argo CD health check for CCFBackup (ccf.dev). To install it, see docs/operate/gitops.md.
-- For the meaning of each result, see docs/reference/conditions.md.
local status = obj.status or {}
local conditions = {}
for _, condition in ipairs(status.conditions or {}) do
  conditions[condition.type] = condition
end

local function health_from(code, condition)
  local message = condition.message or ""
  return { status = code, message = condition.reason .. (message ~= "" and ": " or "") .. message }
end

if conditions.Complete == nil then
  return { status = "Progressing", message = "The operator has not reconciled this backup yet." }
end

-- Operators up to version 0.2.0 write no observedGeneration, Reconciling or Stalled.
if status.observedGeneration == nil then
  local final = { Failed = true, Gone = true, NameTaken = true, VolumesNotShared = true, OtherBranch = true }
  if conditions.Complete.status ~= "True" then
    return health_from(final[conditions.Complete.reason] and "Degraded" or "Progressing", conditions.Complete)
  elseif conditions.Verified ~= nil and conditions.Verified.status == "False" then
    return health_from("Degraded", conditions.Verified)
  end
elseif status.observedGeneration ~= obj.metadata.generation then
  return { status = "Progressing", message = "The operator has not reconciled the latest change yet." }
elseif conditions.Stalled ~= nil then
  return health_from("Degraded", conditions.Stalled)
elseif conditions.Reconciling ~= nil then
  return health_from("Progressing", conditions.Reconciling)
end
return health_from("Healthy", conditions.Complete)
