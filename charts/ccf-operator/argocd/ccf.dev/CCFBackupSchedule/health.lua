-- Argo CD health check for CCFBackupSchedule (ccf.dev). To install it, see docs/operate/gitops.md.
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

if conditions.Scheduled == nil then
  return { status = "Progressing", message = "The operator has not reconciled this schedule yet." }
end

-- Operators up to version 0.2.0 write no observedGeneration, Reconciling or Stalled.
if status.observedGeneration == nil then
  for _, kind in ipairs({ "Failing", "Overdue" }) do
    if conditions[kind] ~= nil and conditions[kind].status == "True" and not obj.spec.suspend then
      return health_from("Degraded", conditions[kind])
    end
  end
  local scheduled = conditions.Scheduled
  if scheduled.status == "False" and scheduled.reason ~= "Suspended" and scheduled.reason ~= "Waiting" then
    return health_from("Degraded", scheduled)
  end
elseif status.observedGeneration ~= obj.metadata.generation then
  return { status = "Progressing", message = "The operator has not reconciled the latest change yet." }
elseif conditions.Stalled ~= nil then
  return health_from("Degraded", conditions.Stalled)
elseif conditions.Reconciling ~= nil then
  return health_from("Progressing", conditions.Reconciling)
end
return health_from("Healthy", conditions.Scheduled)
