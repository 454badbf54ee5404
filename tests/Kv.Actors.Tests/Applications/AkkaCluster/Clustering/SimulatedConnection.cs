using Kv.Actors.Clustering;
using Kv.Actors.Model;

namespace Kv.Actors.Tests.Clustering;

/// <summary>One process's clock and its connection to a <see cref="SimulatedStore"/>. Requests and answers may be late or lost.</summary>
internal sealed class SimulatedConnection(SimulatedCluster cluster, SimulatedNode node) : TimeProvider, IClusterStore
{
    private readonly List<(long At, Action Deliver)> _answers = [];
    private readonly List<Timer> _timers = [];
    private ClusterView _local = ClusterView.None;
    private long _slept;

    public override long TimestampFrequency => 1000;

    public ClusterView Current => _local = Reaches ? cluster.Store.Behind(cluster.Random.Next(3)) : _local;

    private bool Reaches => cluster.Store.HasLeader && !cluster.IsCut(node.Index, SimulatedCluster.TheStore);

    public override long GetTimestamp() => cluster.Now - _slept;

    public override DateTimeOffset GetUtcNow() =>
        DateTimeOffset.UnixEpoch.AddMilliseconds(cluster.Bug == PlantedBug.SleepGoesUnnoticed ? GetTimestamp() : cluster.Now);

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new Timer(this, () => callback(state));
        timer.Change(dueTime, period);
        _timers.Add(timer);
        return timer;
    }

    /// <summary>Holds the monotonic clock, as a machine's sleep does.</summary>
    public void Sleep(long milliseconds) => _slept += milliseconds;

    /// <summary>Runs the timers and delivers the answers that are due.</summary>
    public void Deliver()
    {
        _timers.FindAll(timer => timer.Due <= GetTimestamp()).ForEach(static timer => timer.Fire());
        while (_answers.FindIndex(answer => answer.At <= cluster.Now) is >= 0 and var due)
        {
            var deliver = _answers[due].Deliver;
            _answers.RemoveAt(due);
            deliver();
        }
    }

    public Task<ClusterView> ReadAsync() => cluster.Bug == PlantedBug.ReadsWithoutLeader && !cluster.Store.HasLeader
        ? Task.FromResult(cluster.Store.Current)
        : Call(() => cluster.Store.Current, static view => view);

    public Task<bool> IsSkippedAsync(long revision) => Call(() => cluster.Store.Skipped.Contains(revision), static isSkipped => isSkipped);

    public Task<long> WriteAsync(ClusterWrite write) => Reaches && cluster.Store.IsFull && (write.NeedsSpace || write.Puts.Count > 0)
        ? Task.FromException<long>(new StoreRefusedException("no space"))
        : Call(() => cluster.Store.Write(write, node), static revision => revision);

    public Task<IClusterLease> GrantAsync(TimeSpan ttl)
    {
        if (Reaches && cluster.Store.IsFull)
        {
            return Task.FromException<IClusterLease>(new StoreRefusedException("no space"));
        }

        var asked = MonotonicTime.Now(this);
        return Call<long, IClusterLease>(() => cluster.Store.Grant(ttl), id => cluster.Bug == PlantedBug.LeaseCountsFromAnswer
            ? new AnswerTimedLease(this, id, ttl)
            : new RenewedLease(id, ttl, asked, () => RenewAsync(id, ttl), () => Call(() => cluster.Store.Revoke(id), static done => done), this));
    }

    /// <summary>The renewal of a long lease is repeated until it is answered, as the clients of the store do.</summary>
    private Task<long> RenewAsync(long id, TimeSpan ttl) => ttl == NodeLeases.RegistrationTtl && Reaches
        ? Task.FromResult(cluster.Store.Renew(id))
        : Call(() => cluster.Store.Renew(id), static seconds => seconds);

    private Task<TAnswer> Call<T, TAnswer>(Func<T> apply, Func<T, TAnswer> receive)
    {
        var answer = new TaskCompletionSource<TAnswer>();
        if (Reaches)
        {
            cluster.After(cluster.Delay(), () =>
            {
                if (cluster.Store.HasLeader && apply() is var result && !cluster.LosesAnswer())
                {
                    _answers.Add((cluster.Now + cluster.Delay(), () => answer.SetResult(receive(result))));
                }
            });
        }

        return answer.Task;
    }

    private sealed class Timer(SimulatedConnection clock, Action callback) : ITimer
    {
        private long _period;

        public long Due { get; private set; }

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            (Due, _period) = (clock.GetTimestamp() + (long)dueTime.TotalMilliseconds, (long)period.TotalMilliseconds);
            return true;
        }

        public void Fire()
        {
            Due = _period > 0 ? clock.GetTimestamp() + _period : long.MaxValue;
            callback();
        }

        public void Dispose() => clock._timers.Remove(this);

        public ValueTask DisposeAsync()
        {
            Dispose();
            return ValueTask.CompletedTask;
        }
    }

    /// <summary>The lease of <see cref="PlantedBug.LeaseCountsFromAnswer"/>.</summary>
    private sealed class AnswerTimedLease : IClusterLease
    {
        private readonly SimulatedConnection _connection;
        private readonly TimeSpan _ttl;
        private readonly ITimer _timer;
        private long _answered;

        public AnswerTimedLease(SimulatedConnection connection, long id, TimeSpan ttl)
        {
            (_connection, Id, _ttl, _answered) = (connection, id, ttl, connection.GetTimestamp());
            _timer = connection.CreateTimer(_ => _ = RenewAsync(), null, ttl / 6, ttl / 6);
        }

        public long Id { get; }

        public bool IsHeld => _connection.GetElapsedTime(_answered) < _ttl * 0.9;

        public ValueTask DisposeAsync() => _timer.DisposeAsync();

        private async Task RenewAsync()
        {
            if (await _connection.RenewAsync(Id, _ttl).ConfigureAwait(false) > 0)
            {
                _answered = _connection.GetTimestamp();
            }
        }
    }
}
