using System.Text.Json;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Xunit;

namespace Kv.Actors.Tests.Membership;

public sealed class LineageTests
{
    private static readonly Lineage _first = Lineage.Empty with { Id = 0x5c, CreatedAt = 1_800_000_000_000 };
    private static readonly Lineage _restoring = new Lineage(0, LineageOrigin.Restore, 0x4b).Replacing(_first);

    [Fact]
    public void A_lineage_has_this_json()
    {
        var lineage = _restoring with { Id = 0x9e, FirstRevision = 5, Cluster = new ClusterId(0xc1), CreatedAt = 7, Token = "t" };
        const string Json = """{"id":"000000000000009e","origin":3,"basis":"000000000000004b","ancestors":["000000000000005c"]"""
            + ""","firstRevision":5,"cluster":"00000000000000c1","createdAt":7,"token":"t"}""";
        Assert.Equal(Json, lineage.ToJson());
        Assert.Equal(lineage, LineageJson.Parse(Json));
        Assert.Equal(Lineage.None, LineageJson.Parse(Lineage.None.ToJson()));
    }

    [Fact]
    public void An_automatic_restore_stores_the_revision_that_it_forked_at()
    {
        var lineage = new Lineage(0, LineageOrigin.RestoreAtStart, 5) { MayHideNewerData = true }.Replacing(Lineage.Empty with { Id = 0x5c }, 1234);
        Assert.EndsWith(""","forks":[{"lineage":"000000000000005c","revision":1234}]}""", lineage.ToJson(), StringComparison.Ordinal);
        Assert.Equal(lineage, LineageJson.Parse(lineage.ToJson()));
    }

    [Fact]
    public void A_fork_adds_its_index_and_times_to_the_released_fields()
    {
        var lineage = _restoring.Replacing(_first, new LineageFork(0x5c, 1234) { Index = 2000, Time = 7, ServedAt = 5 });
        Assert.EndsWith("""{"lineage":"000000000000005c","revision":1234,"index":2000,"time":7,"servedAt":5}]}""", lineage.ToJson(), StringComparison.Ordinal);
        Assert.Equal(lineage, LineageJson.Parse(lineage.ToJson()));
    }

    [Fact]
    public void Damaged_json_is_read_or_refused_as_json()
    {
        var (random, json) = (new Prng(1), (_restoring with { Id = 0x9e, Forks = [new LineageFork(0x5c, 1234) { Index = 7, Time = 9 }] }).ToJson());
        const string Letters = "{}[]\",:-0159aefx\\ ";
        var refused = 0;
        for (var i = 0; i < 5000; i++)
        {
            var at = random.NextInt(json.Length);
            var damaged = json[..at] + Letters[random.NextInt(Letters.Length)] + json[Math.Min(json.Length, at + random.NextInt(4))..];
            if (Record.Exception(() => LineageJson.Parse(damaged)) is { } failure)
            {
                Assert.IsAssignableFrom<JsonException>(failure);
                refused++;
            }
        }

        Assert.InRange(refused, 1000, 4999);
    }

    [Fact]
    public void Members_match_by_id_and_before_that_by_their_starting_data()
    {
        Assert.True(_restoring.Matches(_restoring.Tag));
        Assert.True(_restoring.Matches(new LineageTag(0x9e, 0x4b)));               // the others have agreed already
        Assert.False(_restoring.Matches(_first.Tag));
        Assert.False(_restoring.Matches(default));                                 // a stale member of an earlier release
        Assert.False(_restoring.Replacing(_restoring with { Id = 0x9e }).Matches(new LineageTag(0x9e, 0x4b)));         // the same backup once more
        Assert.False(_first.Matches(new LineageTag(0x5d, LineageTag.EmptyBasis)));
        Assert.False(_first.Matches(default));
    }

    [Fact]
    public void Members_of_an_update_match_with_and_without_the_id()
    {
        var updated = Lineage.None with { Id = 0x77 };
        Assert.All(
            [Lineage.None, updated, Lineage.Empty], own => Assert.All([Lineage.None, updated, Lineage.Empty], other => Assert.True(own.Matches(other.Tag))));
    }

    [Fact]
    public void The_first_revision_follows_the_clock_and_is_above_all_known_ones_whatever_the_clock_says()
    {
        var first = Lineage.RevisionAbove(7, _first.CreatedAt);
        Assert.Equal(first + 100_000, Lineage.RevisionAbove(7, _first.CreatedAt + 1000));
        Assert.Equal(first + 100_000, Lineage.RevisionAbove(first + 50, _first.CreatedAt + 1000));
        Assert.Equal(first + Lineage.RevisionMargin, Lineage.RevisionAbove(first, 0));
        Assert.InRange(Lineage.RevisionAbove(7, long.MaxValue), first, 1L << 53);
    }
}
