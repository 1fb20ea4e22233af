"""What travels with a program so that its workers can start: files, packages and variables.

The *bundle* is the zip file in which they travel. The program's *own* modules are those that are not installed in its
interpreter. A *layout* says where the driver has them, and *additions* are those that it gains after `init`. A *class*
of tasks is a function together with its options.
"""
