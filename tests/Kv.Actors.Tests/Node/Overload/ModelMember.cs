using Kv.Actors.Model;
using Kv.Actors.Overload;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Replication;
using Kv.Persistence.Threading;
using Microsoft.Extensions.Time.Testing;

namespace Kv.Actors.Tests.Overload;

/// <summary>The queue and the window of writes, before a disk with group commit and a store with a fixed rate. Time moves in milliseconds.</summary>
internal sealed class ModelMember
{
    public const int Bytes = 3000;

    public static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(7);

    private static readonly byte[] _bytes = new byte[Bytes];

    private readonly FakeTimeProvider _clock = new();
    private readonly DeferringExecutor _executor = new();
    private readonly ProposalTable _table = new(new NodeId(1), 0, limit: 100_000);
    private readonly WriteWindow _window;
    private readonly Queue<(Proposal Proposal, Action Answer)> _unsynced = new(), _unapplied = new();
    private readonly PriorityQueue<CancellationTokenSource, long> _leaving = new();
    private List<Action<WaitResult, long>> _refused = [];
    private int _syncing;
    private long _syncStart;
    private double _credit;

    public ModelMember(long queueLimit = 100_000)
    {
        _window = new WriteWindow(_table, maxProposals: 50_000, maxBytes: 8 << 20, _clock) { IsOverloaded = () => Queue!.IsOverloaded };
        Queue = new AdmissionQueue(_window, queueLimit, RequestTimeout, _clock, _executor);
    }

    public AdmissionQueue Queue { get; }

    public long Milliseconds { get; private set; }

    public int SyncMilliseconds { get; set; } = 1;

    public double WritesPerSecond { get; set; } = 3000;

    /// <summary>The writes that were applied after their callers had left.</summary>
    public int Wasted { get; private set; }

    /// <summary>Sends a write. The result is <see cref="WaitResult.Start"/> if it is answered in time, and comes with its delay.</summary>
    /// <param name="tellsTimeout">Whether the member knows the timeout. The caller leaves after it either way.</param>
    public void Write(string client, int timeoutMilliseconds, Action<WaitResult, long> ended, bool tellsTimeout = true)
    {
        var time = tellsTimeout ? new CallTime(MayGiveUp: true, TimeSpan.FromMilliseconds(timeoutMilliseconds)) : CallTime.Unknown;
        if (Queue.MayShed(unreceived: 0) && Queue.ShedsNextOf(client, unreceived: 0, time))
        {
            _refused.Add(ended);
            return;
        }

        var sent = Milliseconds;
        var caller = new CancellationTokenSource();
        _leaving.Enqueue(caller, sent + timeoutMilliseconds);
        var waiter = new TestWaiter(client, Bytes, time, caller.Token) { Resumed = Resume };
        if (Queue.LetsPass(time))
        {
            Propose(Answer);
        }
        else
        {
            Queue.Add(waiter);
        }

        void Resume(TestWaiter resumed, WaitResult result)
        {
            if (result != WaitResult.Start)
            {
                ended(result, Milliseconds - sent);
                return;
            }

            Propose(() =>
            {
                Queue.Answered(resumed);
                Answer();
            });
        }

        void Answer()
        {
            Wasted += caller.IsCancellationRequested ? 1 : 0;
            ended(caller.IsCancellationRequested ? WaitResult.Expired : WaitResult.Start, Milliseconds - sent);
        }
    }

    /// <summary>Advances the time, and calls an action in each millisecond.</summary>
    public void Run(int milliseconds, Action? each = null)
    {
        for (var left = milliseconds; left > 0; left--)
        {
            each?.Invoke();
            var refused = _refused;
            _refused = [];
            refused.ForEach(static ended => ended(WaitResult.Shed, 1));
            _executor.RunAll();
            Milliseconds++;
            _clock.Advance(TimeSpan.FromMilliseconds(1));
            while (_leaving.TryPeek(out var caller, out var at) && at <= Milliseconds)
            {
                _leaving.Dequeue();
                caller.Cancel();
                caller.Dispose();
            }

            Sync();
            Apply();
        }
    }

    private void Propose(Action answer)
    {
        var request = new InternalRaftRequest { Header = new RequestHeader { Id = _table.NextId().Value } };
        var proposal = new Proposal<PutResponse>(request, MonotonicTime.Now(_clock), _bytes);
        proposal.Enter(_window, _table.AppliedWork);
        _table.TryAdd(proposal);
        _unsynced.Enqueue((proposal, answer));
    }

    private void Sync()
    {
        for (; _syncing > 0 && Milliseconds - _syncStart >= SyncMilliseconds; _syncing--)
        {
            _unapplied.Enqueue(_unsynced.Dequeue());
        }

        if (_syncing == 0)
        {
            _syncing = _unsynced.Count;
            _syncStart = Milliseconds;
        }
    }

    private void Apply()
    {
        _credit = _unapplied.Count == 0 ? 0 : _credit + (WritesPerSecond / 1000);
        for (; _credit >= 1 && _unapplied.TryDequeue(out var next); _credit--)
        {
            _table.CountApplied(Bytes);
            _table.Take(next.Proposal.Id);
            next.Proposal.Answer(new PutResponse(), KvError.None);
            next.Proposal.Complete();
            next.Answer();
        }
    }

    private sealed class DeferringExecutor : BackgroundExecutor
    {
        private readonly Queue<IThreadPoolWorkItem> _work = new();

        public override bool HasThreads => false;

        public override void Queue(IThreadPoolWorkItem work) => _work.Enqueue(work);

        public void RunAll()
        {
            while (_work.TryDequeue(out var work))
            {
                work.Execute();
            }
        }
    }
}
