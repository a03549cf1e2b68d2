# Adds the health checks for all CCF kinds to Argo CD. This is a merge patch: do not use it with `kubectl apply`.
# `make docs` generates it from charts/ccf-operator/argocd.
apiVersion: v1
kind: ConfigMap
metadata:
  name: argocd-cm
data:
  resource.customizations.health.ccf.dev_CCFArchive: |
    -- Argo CD health check for CCFArchive (ccf.dev). To install it, see docs/operate/gitops.md.
    -- For the meaning of each result, see docs/reference/conditions.md.
    local status = obj.status or {}
    local conditions = {}
    for _, condition in ipairs(status.conditions or {}) do
      conditions[condition.type] = condition
    end

    local ready = conditions.Ready
    if ready == nil or status.observedGeneration ~= obj.metadata.generation then
      return { status = "Progressing", message = "The operator has not reconciled the latest change yet." }
    end

    local code = "Healthy"
    if conditions.Stalled ~= nil then
      code = "Degraded"
    elseif conditions.Reconciling ~= nil and ready.reason ~= "Waiting" then
      -- While the archive waits for a service, the application shows the health of the CCFNetwork.
      code = "Progressing"
    end
    return { status = code, message = ready.reason .. ": " .. (ready.message or "") }
  resource.customizations.health.ccf.dev_CCFBackup: |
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
  resource.customizations.health.ccf.dev_CCFBackupSchedule: |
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

    if status.observedGeneration ~= obj.metadata.generation then
      return { status = "Progressing", message = "The operator has not reconciled the latest change yet." }
    elseif conditions.Stalled ~= nil then
      return health_from("Degraded", conditions.Stalled)
    elseif conditions.Reconciling ~= nil then
      return health_from("Progressing", conditions.Reconciling)
    end
    return health_from("Healthy", conditions.Scheduled)
  resource.customizations.health.ccf.dev_CCFNetwork: |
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
  resource.customizations.health.ccf.dev_CCFRecoveryDecision: |
    -- Argo CD health check for CCFRecoveryDecision (ccf.dev). To install it, see docs/operate/gitops.md.
    -- For the meaning of each result, see docs/reference/conditions.md.
    local status = obj.status or {}
    if status.state == nil then
      return { status = "Progressing", message = "The operator has not processed this decision yet." }
    end
    return {
      status = status.state == "Applied" and "Healthy" or "Degraded",
      message = status.state .. ": " .. (status.message or ""),
    }
