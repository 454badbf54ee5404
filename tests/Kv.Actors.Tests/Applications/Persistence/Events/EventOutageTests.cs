using Kv.Actors.Events;
using Xunit;

namespace Kv.Actors.Tests.Events;

/// <summary>Tests in virtual time how soon the journal notices the end of an outage that is shorter than its patience.</summary>
public sealed class EventOutageTests
{
    private static readonly EventRecord _record = new("", 0, 0, "", "", [], default);
    private readonly EventKeys _keys = new("");
    private readonly SimEventStore _store = new(seed: 1, faults: 0);

    [Fact]
    public void Recoveries_and_writes_end_within_a_second_of_the_return_of_the_store()
    {
        var writer = new EventWriter(_store, _keys, RetryingEventStore.DefaultPatience);
        for (var seconds = 1; seconds < 30; seconds++)
        {
            var owner = new EventOwner($"cart-{seconds}", _keys, "writer");
            AssertEndsSoonAfterOutage(seconds, () => writer.RecoverAsync(owner, CancellationToken.None));
            AssertEndsSoonAfterOutage(seconds, () => writer.WriteAsync(owner, [new NewEvent(1, _record with { WriterGuid = owner.Name })]));
        }
    }

    private void AssertEndsSoonAfterOutage(int seconds, Func<Task> call)
    {
        _store.DownUntil = _store.Clock.GetUtcNow().AddSeconds(seconds);
        var ended = _store.Run(async () =>
        {
            await call();
            return _store.Clock.GetUtcNow();
        });
        Assert.InRange(ended - _store.DownUntil, TimeSpan.Zero, TimeSpan.FromSeconds(1));
    }
}
