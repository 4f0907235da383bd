// Package serverless resolves the variables of a Serverless Framework configuration. It follows version 3 of the framework, and also reads
// the stage parameters and .env files of version 4. It runs no JavaScript and contacts no service.
//
//	syntax.go   the syntax of ${source(argument):address, fallback}
//	sources.go  the sources: self, opt, sls, param, file, aws and strToBool
//	dotenv.go   environment variables, also from .env files
package serverless
