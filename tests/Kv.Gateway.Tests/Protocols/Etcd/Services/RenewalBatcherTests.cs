using Kv.Actors.Lease;
using Kv.Actors.Model;
using Kv.Actors.Requests;
using Kv.Gateway.Services;
using Xunit;

namespace Kv.Gateway.Tests.Services;

public sealed class RenewalBatcherTests
{
    [Fact]
    public async Task Renewals_that_arrive_during_a_call_share_the_next_calls()
    {
        var called = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var answered = new TaskCompletionSource();
        var sizes = new List<int>();
        var batcher = new RenewalBatcher(async leases =>
        {
            sizes.Add(leases.Count);
            called.TrySetResult();
            await answered.Task;
            return sizes.Count == 1 ? KvError.NotPrimaryLessor : new RenewedBatch([], []) { TtlSeconds = { [leases[0]] = 60 } };
        });
        var failed = batcher.AddAsync(new LeaseId(-1));
        await called.Task;

        var later = Enumerable.Range(0, LeaseBatches.MaxLeases + 3).Select(id => batcher.AddAsync(new LeaseId(id))).ToList();
        answered.SetResult();
        await later[^1];

        Assert.Equal([1, LeaseBatches.MaxLeases, 2], sizes);
        Assert.Empty(await failed);
        Assert.Equal(KeyValuePair.Create(new LeaseId(1), 60L), Assert.Single(await later[0]));
    }
}
