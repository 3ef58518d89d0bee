// Package jobfile reads the files that commands are given for jobs, pipes and tables, and translates those in SQL.
package jobfile
