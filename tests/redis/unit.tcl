# Runs one unit of Redis' tests, and prints "STATUS TEXT" in one line for each thing that it reports:
#
#   tclsh unit.tcl UNIT OPTION...        in the folder that has tests/test_helper.tcl
#
# It stands in for the half of test_helper.tcl that hands out units, which probes fixed ports on all
# interfaces.

proc serve {link address port} {
    fconfigure $link -encoding binary
    while {[gets $link length] > 0} {
        lassign [read $link $length] status text
        puts "$status [string map {\n { | } \r { }} $text]"
        flush stdout
        if {$status eq "ready"} {
            set order [list run [lindex $::argv 0] 0]
            puts -nonewline $link "[string length $order]\n$order"
            flush $link
        } elseif {$status in {done exception}} {
            break
        }
    }
    exec kill $::tester
    exit 0
}

set listener [socket -server serve -myaddr localhost 0]
set tester [exec [info nameofexecutable] tests/test_helper.tcl {*}[lrange $argv 1 end] \
    --client [lindex [fconfigure $listener -sockname] 2] >@ stderr &]
vwait forever
