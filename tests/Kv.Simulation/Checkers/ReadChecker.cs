using Kv.Simulation.Machines;

namespace Kv.Simulation.Checkers;

/// <summary>Checks that a linearizable read returns at least every revision with which any member had answered a write or such a read before.</summary>
/// <remarks>
/// The check of the clients' history covers this too, but only at the end of a run, and only for calls that clients see in that order. This check uses the
/// moments at which members get and answer calls.
/// </remarks>
internal sealed class ReadChecker
{
    /// <summary>The start of the message about a read that is too old.</summary>
    public const string Rule = "stale read";

    private bool _isOff;

    /// <summary>The highest revision of an answer so far, with its machine. A read that arrives now must return at least this revision.</summary>
    public (long Revision, int Machine, bool IsWrite) Newest { get; private set; }

    /// <summary>Records a member's answer to a write.</summary>
    public void Wrote(SimMachine machine, long revision) => Answered(machine, revision, isWrite: true);

    /// <summary>Records a member's answer to a linearizable read.</summary>
    /// <param name="machine">The member's machine.</param>
    /// <param name="revision">The revision of the answer.</param>
    /// <param name="least"><see cref="Newest"/> at the time when the read reached the member.</param>
    /// <returns>The violation; null if there is none.</returns>
    public ViolationException? Read(SimMachine machine, long revision, (long Revision, int Machine, bool IsWrite) least)
    {
        Answered(machine, revision, isWrite: false);
        return _isOff || revision >= least.Revision
            ? null
            : new ViolationException(
                $"{Rule}: n{machine.Number} answers a linearizable read at revision {revision}, "
                    + $"but n{least.Machine} had answered a {(least.IsWrite ? "write" : "read")} at revision {least.Revision} before that read began");
    }

    /// <summary>Ends the check, because a majority lost the end of the log and revisions repeat. The surviving history is still checked.</summary>
    public void End() => _isOff = true;

    private void Answered(SimMachine machine, long revision, bool isWrite)
    {
        if (revision > Newest.Revision)
        {
            Newest = (revision, machine.Number, isWrite);
        }
    }
}
