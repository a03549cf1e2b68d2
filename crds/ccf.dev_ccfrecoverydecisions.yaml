# Made by `python -m hack.crds` from ccf_operator/api; do not edit.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: ccfrecoverydecisions.ccf.dev
spec:
  group: ccf.dev
  names:
    kind: CCFRecoveryDecision
    listKind: CCFRecoveryDecisionList
    plural: ccfrecoverydecisions
    singular: ccfrecoverydecision
    shortNames:
    - ccfrd
    categories:
    - ccf-operator
  scope: Namespaced
  versions:
  - name: v1alpha1
    served: true
    storage: true
    additionalPrinterColumns:
    - name: Network
      type: string
      jsonPath: .spec.network
      description: The network it is about.
      priority: 0
    - name: Action
      type: string
      jsonPath: .spec.action
      description: What is decided.
      priority: 0
    - name: Volume
      type: string
      jsonPath: .spec.volume
      description: The volume it is about, if any.
      priority: 0
    - name: State
      type: string
      jsonPath: .status.state
      description: What became of it.
      priority: 0
    - name: Age
      type: date
      jsonPath: .metadata.creationTimestamp
      description: Time since it was made.
      priority: 0
    - name: Message
      type: string
      jsonPath: .status.message
      description: What was done, or why it was refused.
      priority: 1
    - name: Reason
      type: string
      jsonPath: .spec.reason
      description: Why it was made.
      priority: 1
    schema:
      openAPIV3Schema:
        description: 'A person''s decision about a recovery of a CCF network: made once, kept as a record.'
        type: object
        required:
        - spec
        properties:
          apiVersion:
            type: string
            description: Version of this API.
          kind:
            type: string
            description: CCFRecoveryDecision
          metadata:
            type: object
          spec:
            description: What a person decides.
            type: object
            properties:
              network:
                description: Name of the CCFNetwork, in this namespace.
                type: string
                minLength: 1
                maxLength: 40
              token:
                description: 'The token that the status of the network shows for what is decided: status.attempt.token, status.start.token,
                  status.paused.token, status.orphanedVolumes.token or status.recoveryToken. A decision with another token
                  is refused.'
                type: string
                minLength: 1
                maxLength: 100
              action:
                description: 'Approve: recover the best ledger in spite of what may be missing, as status.attempt.possibleLoss
                  says (in mode Manual also where nothing is). Abort: end the attempt, remove all that it made and begin no
                  other before a Resume; or call off a Start before nodes are ended. Exclude: leave a volume out of this attempt.
                  Pin: choose this volume''s ledger, if it recovers. Adopt: recover the network whose volumes were found.
                  Ignore, or by its earlier name Disown: leave the orphaned volumes alone for ever and start a new service.
                  Start: recover the service now, once, in any mode; where its quorum is not lost for good, all its nodes
                  are ended first.'
                type: string
                enum:
                - Approve
                - Abort
                - Resume
                - Exclude
                - Pin
                - Adopt
                - Ignore
                - Start
                - Disown
              volume:
                description: The PersistentVolumeClaim to Exclude or Pin; with Adopt, one that shows which service is meant
                  where volumes of several were found.
                type: string
                maxLength: 253
                x-kubernetes-validations:
                - rule: self.matches(r'^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                  message: 'write the name of an object: lower-case letters, digits, ''-'' and ''.'''
              reason:
                description: 'Why, for the record: it is kept in the network''s history.'
                type: string
                maxLength: 1000
            required:
            - action
            - network
            - token
            x-kubernetes-validations:
            - rule: self == oldSelf
              message: 'a decision is made once and stays as a record: create another CCFRecoveryDecision'
            - rule: '!(self.action in [''Exclude'', ''Pin'']) || has(self.volume)'
              message: 'say which volume: add volume: <name of the PersistentVolumeClaim>'
            - rule: '!has(self.volume) || self.action in [''Exclude'', ''Pin'', ''Adopt'']'
              message: 'only Exclude, Pin and Adopt are about a volume: leave volume out, or write another action'
          status:
            description: What became of the decision.
            type: object
            properties:
              state:
                description: Absent until the operator has looked at it.
                type: string
                enum:
                - Applied
                - Refused
              message:
                description: What was done, or why it was refused.
                type: string
              at:
                description: When.
                type: string
                format: date-time
    subresources:
      status: {}
