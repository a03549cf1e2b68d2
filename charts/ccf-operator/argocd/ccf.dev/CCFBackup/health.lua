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

if status.observedGeneration ~= obj.metadata.generation then
  return { status = "Progressing", message = "The operator has not reconciled the latest change yet." }
elseif conditions.Stalled ~= nil then
  return health_from("Degraded", conditions.Stalled)
elseif conditions.Reconciling ~= nil then
  return health_from("Progressing", conditions.Reconciling)
end
return health_from("Healthy", conditions.Complete)
