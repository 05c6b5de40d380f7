import { type CommandGroup, createLeafCommand } from "../../tree.ts";

const aclPolicy: CommandGroup = {
  kind: "group",
  synopsis: "Manages policies",
  usage: "acl policy <subcommand> [options]",
  help: "A policy is a named set of rules that can be attached to tokens and roles.",
  commands: {
    create: createLeafCommand(
      "Creates a policy",
      async () => (await import("./policy.ts")).policyCreateCommand,
    ),
    delete: createLeafCommand(
      "Removes a policy",
      async () => (await import("./policy.ts")).policyDeleteCommand,
    ),
    list: createLeafCommand(
      "Lists the policies",
      async () => (await import("./policy.ts")).policyListCommand,
    ),
    read: createLeafCommand(
      "Prints a policy",
      async () => (await import("./policy.ts")).policyReadCommand,
    ),
    update: createLeafCommand(
      "Changes a policy",
      async () => (await import("./policy.ts")).policyUpdateCommand,
    ),
  },
};

const aclRole: CommandGroup = {
  kind: "group",
  synopsis: "Manages roles",
  usage: "acl role <subcommand> [options]",
  help: "A role is a named set of policies and identities that can be attached to tokens.",
  commands: {
    create: createLeafCommand(
      "Creates a role",
      async () => (await import("./role.ts")).roleCreateCommand,
    ),
    delete: createLeafCommand(
      "Removes a role",
      async () => (await import("./role.ts")).roleDeleteCommand,
    ),
    list: createLeafCommand(
      "Lists the roles",
      async () => (await import("./role.ts")).roleListCommand,
    ),
    read: createLeafCommand(
      "Prints a role",
      async () => (await import("./role.ts")).roleReadCommand,
    ),
    update: createLeafCommand(
      "Changes a role",
      async () => (await import("./role.ts")).roleUpdateCommand,
    ),
  },
};

const aclToken: CommandGroup = {
  kind: "group",
  synopsis: "Manages tokens",
  usage: "acl token <subcommand> [options]",
  help: "A token identifies the caller. Requests carry its SecretID, and management commands refer to it by its AccessorID.",
  commands: {
    clone: createLeafCommand(
      "Copies a token",
      async () => (await import("./token.ts")).tokenCloneCommand,
    ),
    create: createLeafCommand(
      "Creates a token",
      async () => (await import("./token.ts")).tokenCreateCommand,
    ),
    delete: createLeafCommand(
      "Removes a token",
      async () => (await import("./token.ts")).tokenDeleteCommand,
    ),
    list: createLeafCommand(
      "Lists the tokens",
      async () => (await import("./token.ts")).tokenListCommand,
    ),
    read: createLeafCommand(
      "Prints a token",
      async () => (await import("./token.ts")).tokenReadCommand,
    ),
    update: createLeafCommand(
      "Changes a token",
      async () => (await import("./token.ts")).tokenUpdateCommand,
    ),
  },
};

const aclMethod: CommandGroup = {
  kind: "group",
  synopsis: "Manages auth methods",
  usage: "acl auth-method <subcommand> [options]",
  help: "An auth method lets users and applications exchange an external credential for an ACL token.",
  commands: {
    create: createLeafCommand(
      "Creates an auth method",
      async () => (await import("./method.ts")).authMethodCreateCommand,
    ),
    delete: createLeafCommand(
      "Removes an auth method",
      async () => (await import("./method.ts")).authMethodDeleteCommand,
    ),
    list: createLeafCommand(
      "Lists the auth methods",
      async () => (await import("./method.ts")).authMethodListCommand,
    ),
    read: createLeafCommand(
      "Prints an auth method",
      async () => (await import("./method.ts")).authMethodReadCommand,
    ),
    update: createLeafCommand(
      "Changes an auth method",
      async () => (await import("./method.ts")).authMethodUpdateCommand,
    ),
  },
};

const aclRule: CommandGroup = {
  kind: "group",
  synopsis: "Manages binding rules",
  usage: "acl binding-rule <subcommand> [options]",
  help: "A binding rule defines the permissions granted by logging in with an auth method.",
  commands: {
    create: createLeafCommand(
      "Creates a binding rule",
      async () => (await import("./method.ts")).bindingRuleCreateCommand,
    ),
    delete: createLeafCommand(
      "Removes a binding rule",
      async () => (await import("./method.ts")).bindingRuleDeleteCommand,
    ),
    list: createLeafCommand(
      "Lists the binding rules",
      async () => (await import("./method.ts")).bindingRuleListCommand,
    ),
    read: createLeafCommand(
      "Prints a binding rule",
      async () => (await import("./method.ts")).bindingRuleReadCommand,
    ),
    update: createLeafCommand(
      "Changes a binding rule",
      async () => (await import("./method.ts")).bindingRuleUpdateCommand,
    ),
  },
};

const aclTemplatedPolicy: CommandGroup = {
  kind: "group",
  synopsis: "Shows policy templates",
  usage: "acl templated-policy <subcommand> [options]",
  help: "A policy template generates the rules for a common use case, such as registering one service.",
  commands: {
    list: createLeafCommand(
      "Lists the templates",
      async () => (await import("./templated-policy.ts")).templatedPolicyListCommand,
    ),
    preview: createLeafCommand(
      "Prints the policy that a template generates",
      async () => (await import("./templated-policy.ts")).templatedPolicyPreviewCommand,
    ),
    read: createLeafCommand(
      "Prints a template",
      async () => (await import("./templated-policy.ts")).templatedPolicyReadCommand,
    ),
  },
};

/** The `acl` command group. */
export const aclCommandGroup: CommandGroup = {
  kind: "group",
  synopsis: "Manages access control",
  usage: "acl <subcommand> [options] [args]",
  help: 'Manages ACL tokens, policies and roles. For example, to create the initial token and then a token for a web server:\n\n    $ kvorum acl bootstrap\n    $ kvorum acl policy create -name web -rules \'service "web" { policy = "write" }\'\n    $ kvorum acl token create -policy-name web',
  commands: {
    "auth-method": aclMethod,
    "binding-rule": aclRule,
    bootstrap: createLeafCommand(
      "Creates the initial management token",
      async () => (await import("./misc-commands.ts")).aclBootstrapCommand,
    ),
    policy: aclPolicy,
    role: aclRole,
    "set-agent-token": createLeafCommand(
      "Sets one of an agent's ACL tokens",
      async () => (await import("./misc-commands.ts")).setAgentTokenCommand,
    ),
    "templated-policy": aclTemplatedPolicy,
    token: aclToken,
    "translate-rules": createLeafCommand(
      "Translates legacy rules to the current syntax",
      async () => (await import("./misc-commands.ts")).translateRulesCommand,
    ),
  },
};
