using Kv.Actors.Model;
using Kv.Actors.Overload;

namespace Kv.Actors.Admission;

/// <content>The reports of the queues, and the errors of the requests that they drop.</content>
internal sealed partial class RequestGate
{
    /// <summary>An overload is reported for this long after its end, so that a scrape or an operator sees a short one.</summary>
    private static readonly TimeSpan _reportLife = TimeSpan.FromSeconds(30);

    /// <summary>The present or recent overload of writes; null if there is none.</summary>
    public OverloadReport? WriteOverload => RecentOf(_writeQueue);

    /// <summary>The same for reads.</summary>
    public OverloadReport? ReadOverload => new[] { RecentOf(_largeReads.Queue), RecentOf(_mediumReads.Queue) }.MaxBy(static report => report?.At);

    /// <summary>Whether <see cref="ShedsWriteOf"/> must be asked. It takes no lock.</summary>
    public bool MayShedWrite(int unreceived) => _writeQueue.MayShed(unreceived);

    /// <summary>Decides about a write of which only the headers have arrived, and counts its refusal. If it is not shed, it passes all steps later.</summary>
    /// <param name="client">As <see cref="Requester.Client"/>.</param>
    /// <param name="unreceived">The client's earlier requests whose bodies are still on their way.</param>
    public bool ShedsWriteOf(object client, int unreceived, in CallTime time) => Sheds(_writeQueue, client, unreceived, time);

    /// <inheritdoc cref="AdmissionQueue.Abandoned"/>
    public void Abandoned(bool isWrite, in CallTime time, Func<string> clientName) => (isWrite ? _writeQueue : _mediumReads.Queue).Abandoned(time, clientName);

    /// <summary>Decides about a read that has waited in its socket, and counts its refusal.</summary>
    public bool ShedsReadOf(object client, in CallTime time) => _mediumReads.Queue.IsOverloaded && Sheds(_mediumReads.Queue, client, unreceived: 0, time);

    private bool Sheds(AdmissionQueue queue, object client, int unreceived, in CallTime time)
    {
        var isShed = queue.ShedsNextOf(client, unreceived, time);
        if (isShed)
        {
            _setup.Refusals.Count(Refusal.Overload.Limit);
        }

        return isShed;
    }

    private OverloadReport? RecentOf(AdmissionQueue queue) =>
        queue.Report is { } report && MonotonicTime.Now(_setup.Shared.Clock).Since(report.At) < _reportLife ? report : null;

    /// <summary>Returns the error of a request that has left a queue without running, and reports it if it is a refusal.</summary>
    private KvError Drop(in Requester requester, WaitResult result, Refusal refusal)
    {
        if (result is WaitResult.Cancelled or WaitResult.Expired)
        {
            return result == WaitResult.Cancelled ? KvError.Canceled : KvError.DeadlineExceeded;
        }

        Report(requester, refusal);

        // Clients that repeat a shed request by themselves would keep the overload going.
        return result == WaitResult.Shed ? KvError.RequestTooManyRequests : requester.Reader.Busy;
    }

    private Shortage FindWriteShortage()
    {
        var raft = _setup.Member.Status.Raft;
        if (UnappliedEntries > 0)
        {
            return Shortage.Cpu;
        }

        if (_setup.DiskWait.Elapsed > TimeSpan.Zero || raft.IsSoleVoter)
        {
            return Shortage.Disk;
        }

        return raft.IsLeader ? Shortage.Followers : Shortage.Leader;
    }

    private void PublishOverload()
    {
        foreach (var shortage in Enum.GetValues<Shortage>())
        {
            var gauge = _setup.Shared.Metrics.Overload.With(shortage.ToString().ToLowerInvariant());
            gauge.From(() => Math.Max(LostShareOf(WriteOverload, shortage), LostShareOf(ReadOverload, shortage)));
        }

        static double LostShareOf(OverloadReport? report, Shortage shortage) => report?.Shortage == shortage ? report.LostShare : 0;
    }
}
