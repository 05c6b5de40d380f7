export { HclError, type Token as HclToken, tokenizeHcl as hclTokens } from "./lexer.ts";
export { parseHcl, parseHclInSteps } from "./parser.ts";
