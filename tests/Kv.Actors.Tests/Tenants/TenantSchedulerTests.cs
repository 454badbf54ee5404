using Kv.Actors.Model;
using Kv.Actors.Tenants.Admission;
using Kv.Persistence.Threading;
using Kv.Testing;
using Xunit;

namespace Kv.Actors.Tests.Tenants;

/// <summary>Tests a tenant whose queue is full.</summary>
public sealed class TenantSchedulerTests
{
    private static readonly TimeSpan _weight = TimeSpan.FromSeconds(1);

    private readonly TenantScheduler _scheduler;
    private readonly Task<Turn> _running, _waiting, _surplus;

    public TenantSchedulerTests()
    {
        var limits = new TenantLimits(BusyShare: 0.4, MaxWait: TimeSpan.FromHours(1), MaxWaiting: 1, MaxScanKeys: 1, MaxClaim: TimeSpan.FromHours(1));
        _scheduler = new TenantScheduler(limits, TimeProvider.System, BackgroundExecutor.Threads);
        _running = _scheduler.EnterAsync(tenant: null, _weight).AsTask();
        _waiting = _scheduler.EnterAsync(tenant: null, _weight).AsTask();
        _surplus = _scheduler.EnterAsync(tenant: null, _weight).AsTask();
    }

    [Fact]
    public async Task A_request_beyond_the_limit_is_refused_at_once_and_the_waiting_one_still_runs()
    {
        Assert.True(_surplus.IsCompleted);
        Assert.False(_waiting.IsCompleted);
        Assert.Equal(KvError.RequestTooManyRequests, await ErrorOfAsync(_surplus));

        (await _running).Dispose();
        Assert.Equal(KvError.None, await ErrorOfAsync(_waiting));
        Assert.True(_scheduler.IsIdle);
    }

    [Fact]
    public async Task A_member_that_stops_answers_all_requests_at_once()
    {
        _scheduler.Close();

        Assert.Equal(KvError.Stopped, await ErrorOfAsync(_waiting));
        Assert.Equal(KvError.Stopped, await ErrorOfAsync(_scheduler.EnterAsync(tenant: null, _weight).AsTask()));
    }

    private static async Task<KvError> ErrorOfAsync(Task<Turn> entering)
    {
        using var turn = await entering.WaitAsync(PatientTestKit.Patience, TestContext.Current.CancellationToken);
        return turn.Error;
    }
}
