/**
 * @peculiar/x509 needs this polyfill at load time. It is a separate module because the bundler
 * places package code after that of sibling modules.
 */
import "reflect-metadata";
