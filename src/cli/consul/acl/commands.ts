import { type CommandGroup, fromModule } from "../../tree.ts";

const fromApply = fromModule(() => import("./apply/command.ts"));
const fromCan = fromModule(() => import("./can.ts"));
const fromMethod = fromModule(() => import("./method.ts"));
const fromMisc = fromModule(() => import("./misc-commands.ts"));
const fromPolicy = fromModule(() => import("./policy.ts"));
const fromRole = fromModule(() => import("./role.ts"));
const fromTemplatedPolicy = fromModule(() => import("./templated-policy.ts"));
const fromToken = fromModule(() => import("./token.ts"));
const fromTokenClone = fromModule(() => import("./token-clone.ts"));

const aclPolicy: CommandGroup = {
  kind: "group",
  synopsis: "Manages policies",
  usage: "acl policy <subcommand> [options]",
  help: "A policy is a named set of rules that can be attached to tokens and roles.",
  commands: {
    create: fromPolicy("policyCreateCommand", "Creates a policy"),
    delete: fromPolicy("policyDeleteCommand", "Removes a policy"),
    list: fromPolicy("policyListCommand", "Lists the policies"),
    read: fromPolicy("policyReadCommand", "Prints a policy"),
    update: fromPolicy("policyUpdateCommand", "Changes a policy"),
  },
};

const aclRole: CommandGroup = {
  kind: "group",
  synopsis: "Manages roles",
  usage: "acl role <subcommand> [options]",
  help: "A role is a named set of policies and identities that can be attached to tokens.",
  commands: {
    create: fromRole("roleCreateCommand", "Creates a role"),
    delete: fromRole("roleDeleteCommand", "Removes a role"),
    list: fromRole("roleListCommand", "Lists the roles"),
    read: fromRole("roleReadCommand", "Prints a role"),
    update: fromRole("roleUpdateCommand", "Changes a role"),
  },
};

const aclToken: CommandGroup = {
  kind: "group",
  synopsis: "Manages tokens",
  usage: "acl token <subcommand> [options]",
  help: "A token identifies the caller. Requests carry its SecretID, and management commands refer to it by its AccessorID.",
  commands: {
    clone: fromTokenClone("tokenCloneCommand", "Copies a token"),
    create: fromToken("tokenCreateCommand", "Creates a token"),
    delete: fromToken("tokenDeleteCommand", "Removes a token"),
    list: fromToken("tokenListCommand", "Lists the tokens"),
    read: fromToken("tokenReadCommand", "Prints a token"),
    update: fromToken("tokenUpdateCommand", "Changes a token"),
  },
};

const aclMethod: CommandGroup = {
  kind: "group",
  synopsis: "Manages auth methods",
  usage: "acl auth-method <subcommand> [options]",
  help: "An auth method lets users and applications exchange an external credential for an ACL token.",
  commands: {
    create: fromMethod("authMethodCreateCommand", "Creates an auth method"),
    delete: fromMethod("authMethodDeleteCommand", "Removes an auth method"),
    list: fromMethod("authMethodListCommand", "Lists the auth methods"),
    read: fromMethod("authMethodReadCommand", "Prints an auth method"),
    update: fromMethod("authMethodUpdateCommand", "Changes an auth method"),
  },
};

const aclRule: CommandGroup = {
  kind: "group",
  synopsis: "Manages binding rules",
  usage: "acl binding-rule <subcommand> [options]",
  help: "A binding rule defines the permissions granted by logging in with an auth method.",
  commands: {
    create: fromMethod("bindingRuleCreateCommand", "Creates a binding rule"),
    delete: fromMethod("bindingRuleDeleteCommand", "Removes a binding rule"),
    list: fromMethod("bindingRuleListCommand", "Lists the binding rules"),
    read: fromMethod("bindingRuleReadCommand", "Prints a binding rule"),
    update: fromMethod("bindingRuleUpdateCommand", "Changes a binding rule"),
  },
};

const aclTemplatedPolicy: CommandGroup = {
  kind: "group",
  synopsis: "Shows policy templates",
  usage: "acl templated-policy <subcommand> [options]",
  help: "A policy template generates the rules for a common use case, such as registering one service.",
  commands: {
    list: fromTemplatedPolicy("templatedPolicyListCommand", "Lists the templates"),
    preview: fromTemplatedPolicy(
      "templatedPolicyPreviewCommand",
      "Prints the policy that a template generates",
    ),
    read: fromTemplatedPolicy("templatedPolicyReadCommand", "Prints a template"),
  },
};

/** The `acl` command group. */
export const aclCommandGroup: CommandGroup = {
  kind: "group",
  synopsis: "Manages access control",
  usage: "acl <subcommand> [options] [args]",
  help: 'Manages ACL tokens, policies and roles. For example, to create the initial token and then a token for a web server:\n\n    $ kvorum acl bootstrap\n    $ kvorum acl policy create -name web -rules \'service "web" { policy = "write" }\'\n    $ kvorum acl token create -policy-name web',
  commands: {
    apply: fromApply("aclApplyCommand", "Makes policies, roles and binding rules match files"),
    "auth-method": aclMethod,
    "binding-rule": aclRule,
    bootstrap: fromMisc("aclBootstrapCommand", "Creates the initial management token"),
    can: fromCan("aclCanCommand", "Says whether a token or policy allows an access, and why"),
    policy: aclPolicy,
    role: aclRole,
    "set-agent-token": fromMisc("setAgentTokenCommand", "Sets one of an agent's ACL tokens"),
    "templated-policy": aclTemplatedPolicy,
    token: aclToken,
    "translate-rules": fromMisc(
      "translateRulesCommand",
      "Translates legacy rules to the current syntax",
    ),
  },
};
