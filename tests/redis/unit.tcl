# Runs one unit of Redis' tests, and prints "STATUS TEXT" in one line for each thing that it reports:
#
#   tclsh unit.tcl SECONDS UNIT OPTION...        in the folder that has tests/test_helper.tcl
#
# A test that takes more than SECONDS ends the unit. This stands in for the half of test_helper.tcl
# that hands out units, which probes fixed ports on all interfaces.

set options [lassign $argv seconds unit]

proc report {status text} {
    puts "$status [string map {\n { | } \r { }} $text]"
    flush stdout
    if {$status in {done exception}} {
        catch {exec kill $::tester}
        exit 0
    }
    after cancel $::timer
    set ::timer [after [expr {1000 * $::seconds}] [list report exception "no end of: $text"]]
}

proc serve {link} {
    if {[gets $link length] <= 0} {
        report exception "the tester has ended"
    }
    lassign [read $link $length] status text
    report $status $text
    if {$status eq "ready"} {
        set order [list run $::unit 0]
        puts -nonewline $link "[string length $order]\n$order"
        flush $link
    }
}

proc accept {link address port} {
    fconfigure $link -encoding binary
    fileevent $link readable [list serve $link]
}

set listener [socket -server accept -myaddr localhost 0]
set tester [exec [info nameofexecutable] tests/test_helper.tcl {*}$options \
    --client [lindex [fconfigure $listener -sockname] 2] >@ stderr &]
set timer {}
report starting $unit
vwait forever
