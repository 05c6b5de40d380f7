import { type CommandGroup, leafCommand } from "../../tree.ts";

const aclPolicy: CommandGroup = {
  kind: "group",
  synopsis: "Manages policies",
  usage: "acl policy <subcommand> [options]",
  help: "A policy is a named set of rules that can be attached to tokens and roles.",
  commands: {
    create: leafCommand("Creates a policy", async () => (await import("./policy.ts")).policyCreate),
    delete: leafCommand("Removes a policy", async () => (await import("./policy.ts")).policyDelete),
    list: leafCommand("Lists the policies", async () => (await import("./policy.ts")).policyList),
    read: leafCommand("Prints a policy", async () => (await import("./policy.ts")).policyRead),
    update: leafCommand("Changes a policy", async () => (await import("./policy.ts")).policyUpdate),
  },
};

const aclRole: CommandGroup = {
  kind: "group",
  synopsis: "Manages roles",
  usage: "acl role <subcommand> [options]",
  help: "A role is a named set of policies and identities that can be attached to tokens.",
  commands: {
    create: leafCommand("Creates a role", async () => (await import("./role.ts")).roleCreate),
    delete: leafCommand("Removes a role", async () => (await import("./role.ts")).roleDelete),
    list: leafCommand("Lists the roles", async () => (await import("./role.ts")).roleList),
    read: leafCommand("Prints a role", async () => (await import("./role.ts")).roleRead),
    update: leafCommand("Changes a role", async () => (await import("./role.ts")).roleUpdate),
  },
};

const aclToken: CommandGroup = {
  kind: "group",
  synopsis: "Manages tokens",
  usage: "acl token <subcommand> [options]",
  help: "A token identifies the caller. Requests carry its SecretID, and management commands refer to it by its AccessorID.",
  commands: {
    clone: leafCommand("Copies a token", async () => (await import("./token.ts")).tokenClone),
    create: leafCommand("Creates a token", async () => (await import("./token.ts")).tokenCreate),
    delete: leafCommand("Removes a token", async () => (await import("./token.ts")).tokenDelete),
    list: leafCommand("Lists the tokens", async () => (await import("./token.ts")).tokenList),
    read: leafCommand("Prints a token", async () => (await import("./token.ts")).tokenRead),
    update: leafCommand("Changes a token", async () => (await import("./token.ts")).tokenUpdate),
  },
};

const aclMethod: CommandGroup = {
  kind: "group",
  synopsis: "Manages auth methods",
  usage: "acl auth-method <subcommand> [options]",
  help: "An auth method lets users and applications exchange an external credential for an ACL token.",
  commands: {
    create: leafCommand(
      "Creates an auth method",
      async () => (await import("./method.ts")).authMethodCreateCommand,
    ),
    delete: leafCommand(
      "Removes an auth method",
      async () => (await import("./method.ts")).authMethodDeleteCommand,
    ),
    list: leafCommand(
      "Lists the auth methods",
      async () => (await import("./method.ts")).authMethodListCommand,
    ),
    read: leafCommand(
      "Prints an auth method",
      async () => (await import("./method.ts")).authMethodReadCommand,
    ),
    update: leafCommand(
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
    create: leafCommand(
      "Creates a binding rule",
      async () => (await import("./method.ts")).bindingRuleCreateCommand,
    ),
    delete: leafCommand(
      "Removes a binding rule",
      async () => (await import("./method.ts")).bindingRuleDeleteCommand,
    ),
    list: leafCommand(
      "Lists the binding rules",
      async () => (await import("./method.ts")).bindingRuleListCommand,
    ),
    read: leafCommand(
      "Prints a binding rule",
      async () => (await import("./method.ts")).bindingRuleReadCommand,
    ),
    update: leafCommand(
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
    list: leafCommand(
      "Lists the templates",
      async () => (await import("./templated-policy.ts")).templatedPolicyList,
    ),
    preview: leafCommand(
      "Prints the policy that a template generates",
      async () => (await import("./templated-policy.ts")).templatedPolicyPreview,
    ),
    read: leafCommand(
      "Prints a template",
      async () => (await import("./templated-policy.ts")).templatedPolicyRead,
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
    bootstrap: leafCommand(
      "Creates the initial management token",
      async () => (await import("./misc-commands.ts")).aclBootstrapCommand,
    ),
    policy: aclPolicy,
    role: aclRole,
    "set-agent-token": leafCommand(
      "Sets one of an agent's ACL tokens",
      async () => (await import("./misc-commands.ts")).setAgentTokenCommand,
    ),
    "templated-policy": aclTemplatedPolicy,
    token: aclToken,
    "translate-rules": leafCommand(
      "Translates legacy rules to the current syntax",
      async () => (await import("./misc-commands.ts")).translateRulesCommand,
    ),
  },
};
