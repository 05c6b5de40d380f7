import {
  MAX_TEMPLATE_DEPTH,
  parseTemplateTree,
  type TemplateCommand,
  type TemplateNode,
  type TemplateOperand,
  type TemplatePipeline,
} from "../../../lib/template/syntax.ts";
import { TemplateSyntaxError } from "../../../lib/template/tokens.ts";
import { TemplateFloat } from "../../../lib/template/values.ts";
import { assertNever } from "../../../lib/util/assert.ts";
import { ConfigError } from "../decode.ts";
import type { NetInterface, NetworkInterfaceLister } from "../interfaces.ts";
import { AddressTemplateError, formatInterfaceAddress, getAddressAttribute } from "./address.ts";
import { isAddressList, SOCKADDR_FUNCTIONS, type SockaddrValue } from "./functions.ts";
import { isNonPublicAddress } from "./networks.ts";

/**
 * Expands a HashiCorp go-sockaddr template, such as `{{ GetInterfaceIP "eth0" }}` or `{{
 * GetPrivateInterfaces | exclude "type" "IPv6" | attr "address" }}`. See README.md for the syntax.
 * Text without a template is only trimmed. Throws a `ConfigError` that quotes the template.
 */
export function expandAddressTemplate(text: string, interfaces: NetworkInterfaceLister): string {
  if (!text.includes("{{")) return text.trim();
  const quoted = JSON.stringify(text);
  try {
    const { nodes } = parseTemplateTree(text);
    checkNames(nodes);
    return new TemplateEvaluator(interfaces()).list(nodes).trim();
  } catch (error) {
    if (error instanceof TemplateSyntaxError)
      throw new ConfigError(
        `error parsing ${quoted}: unable to parse template ${quoted}: template: sockaddr.Parse:1: ${describeSyntaxError(error)}`,
        {
          cause: error,
        },
      );
    if (error instanceof AddressTemplateError)
      throw new ConfigError(
        `error parsing ${quoted}: unable to execute sockaddr input ${quoted}: ${error.message}`,
        { cause: error },
      );
    throw error;
  }
}

/**
 * Returns the private (RFC 6890), non-loopback IPv4 addresses that an agent may advertise by
 * default. Interfaces without a carrier are used only if no other interface has such an address.
 */
export function getPrivateAddresses(interfaces: NetworkInterfaceLister): readonly NetInterface[] {
  const found = interfaces().filter(
    (one) => one.family === 4 && !one.loopback && isNonPublicAddress(one.address),
  );
  const withCarrier = found.filter(({ noCarrier }) => noCarrier !== true);
  return withCarrier.length > 0 ? withCarrier : found;
}

/**
 * Returns each `{{ … }}` pipeline in the text. Returns none if the template uses control flow or
 * variables, because its pipelines cannot then be evaluated separately.
 */
export function extractPipelines(text: string): readonly string[] {
  return /\{\{-?\s*(?:if|range|with|\$)/.test(text) ? [] : (text.match(/\{\{.*?\}\}/g) ?? []);
}

function describeSyntaxError({ code, message }: TemplateSyntaxError): string {
  if (code === "too-deep") return `nested deeper than ${MAX_TEMPLATE_DEPTH} levels`;
  return code === "unterminated-string" ? `unexpected ${message} in command` : message;
}

/**
 * Validates function names before execution, as Go does, including those in branches that are not
 * taken.
 */
function checkNames(nodes: readonly TemplateNode[]): void {
  for (const node of nodes) {
    if (!("pipe" in node)) continue;
    checkPipe(node.pipe);
    if (!("otherwise" in node)) continue;
    checkNames(node.then);
    checkNames(node.otherwise);
  }
}

function checkPipe(pipe: TemplatePipeline): void {
  if (pipe.variables.length > 1) throw new TemplateSyntaxError('unexpected "," in command', 0);
  for (const operand of pipe.commands.flat()) {
    if (operand.kind === "pipe") checkPipe(operand.pipe);
    if (operand.kind === "function" && !SOCKADDR_FUNCTIONS.has(operand.name))
      throw new TemplateSyntaxError(
        `function ${JSON.stringify(operand.name)} not defined`,
        operand.at,
      );
    if (operand.kind === "constant" && operand.value instanceof TemplateFloat)
      throw new TemplateSyntaxError('unexpected "." in command', operand.at);
  }
}

class TemplateEvaluator {
  readonly #all: readonly NetInterface[];
  readonly #variables = new Map<string, SockaddrValue>();
  #dot: SockaddrValue;

  constructor(all: readonly NetInterface[]) {
    this.#all = all;
    this.#dot = all;
  }

  list(nodes: readonly TemplateNode[]): string {
    return nodes.map((node) => this.#node(node)).join("");
  }

  #node(node: TemplateNode): string {
    switch (node.kind) {
      case "text":
        return node.text;
      case "print": {
        const value = this.#pipe(node.pipe);
        return node.pipe.variables.length === 0 ? formatValue(value) : "";
      }
      case "if": {
        const holds = isTrue(this.#pipe(node.pipe));
        return this.list(holds ? node.then : node.otherwise);
      }
      case "with": {
        const value = this.#pipe(node.pipe);
        return isTrue(value) ? this.#within(value, node.then) : this.list(node.otherwise);
      }
      case "range": {
        const value = this.#pipe(node.pipe);
        if (!isAddressList(value))
          throw new AddressTemplateError("range can't iterate over this value");
        return value.length === 0
          ? this.list(node.otherwise)
          : value.map((one) => this.#within(one, node.then)).join("");
      }
      case "template":
      case "break":
      case "continue":
        throw new AddressTemplateError(`{{${node.kind}}} is not supported in an address`);
      default:
        return assertNever(node);
    }
  }

  #within(dot: SockaddrValue, nodes: readonly TemplateNode[]): string {
    const outer = this.#dot;
    this.#dot = dot;
    const text = this.list(nodes);
    this.#dot = outer;
    return text;
  }

  #pipe({ commands, variables }: TemplatePipeline): SockaddrValue {
    let value: SockaddrValue | undefined;
    for (const command of commands) value = this.#command(command, value);
    const result = value ?? "";
    for (const name of variables) this.#variables.set(name, result);
    return result;
  }

  /** Evaluates a command, passing the previous command's result as the last argument. */
  #command([head, ...operands]: TemplateCommand, piped: SockaddrValue | undefined): SockaddrValue {
    if (head === undefined) throw new AddressTemplateError("missing value for command");
    const call = head.kind === "function" ? SOCKADDR_FUNCTIONS.get(head.name) : undefined;
    if (call === undefined) {
      if (operands.length > 0 || piped !== undefined)
        throw new AddressTemplateError(
          `can't give argument to non-function ${describeOperand(head)}`,
        );
      return this.#operand(head);
    }
    const args = operands.map((operand) => this.#operand(operand));
    if (piped !== undefined) args.push(piped);
    try {
      return call(args, this.#all);
    } catch (error) {
      if (error instanceof AddressTemplateError)
        throw new AddressTemplateError(`error calling ${describeOperand(head)}: ${error.message}`);
      throw error;
    }
  }

  #operand(operand: TemplateOperand): SockaddrValue {
    switch (operand.kind) {
      case "constant":
        if (operand.value === undefined)
          throw new TemplateSyntaxError('function "nil" not defined', operand.at);
        if (operand.value instanceof TemplateFloat) return operand.value.value;
        return typeof operand.value === "bigint" ? Number(operand.value) : operand.value;
      case "pipe":
        return operand.path.reduce(readField, this.#pipe(operand.pipe));
      case "variable": {
        const value = this.#variables.get(operand.name);
        if (value === undefined)
          throw new TemplateSyntaxError(
            `undefined variable ${JSON.stringify(operand.name)}`,
            operand.at,
          );
        return operand.path.reduce(readField, value);
      }
      case "dot":
        return operand.path.reduce(readField, this.#dot);
      case "function":
        return this.#command([operand], undefined);
      default:
        return assertNever(operand);
    }
  }
}

function readField(value: SockaddrValue, name: string): SockaddrValue {
  if (isAddressList(value) || typeof value !== "object")
    throw new AddressTemplateError(`can't evaluate field ${name}`);
  return getAddressAttribute(value, name.toLowerCase());
}

function describeOperand(operand: TemplateOperand): string {
  switch (operand.kind) {
    case "constant":
      if (typeof operand.value === "bigint") return String(operand.value);
      return JSON.stringify(operand.value) ?? "nil";
    case "pipe":
      return "(…)";
    case "dot":
      return operand.path.join(".");
    case "function":
    case "variable":
      return operand.name;
    default:
      return assertNever(operand);
  }
}

function isTrue(value: SockaddrValue): boolean {
  return isAddressList(value) ? value.length > 0 : typeof value === "object" || Boolean(value);
}

function formatValue(value: SockaddrValue): string {
  if (isAddressList(value)) return value.map(({ address }) => address).join(" ");
  return typeof value === "object" ? formatInterfaceAddress(value) : String(value);
}
