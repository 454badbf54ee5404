using Akka.Actor;
using Akka.Configuration;
using Akka.Serialization;
using Kv.Actors.Events;
using Microsoft.FSharp.Core;
using Xunit;

namespace Kv.Actors.Tests.Events;

/// <summary>Tests that Akka's JSON serializer writes and reads the same with the converter that caches types.</summary>
public sealed class CachingUnionConverterTests
{
    [Fact]
    public void Records_unions_and_references_to_actors_keep_their_form()
    {
        using var system = ActorSystem.Create("json", ConfigurationFactory.ParseString("akka { loglevel = OFF, stdout-loglevel = OFF }"));
        var (original, remembering) = (new NewtonSoftJsonSerializer((ExtendedActorSystem)system), new NewtonSoftJsonSerializer((ExtendedActorSystem)system));
        CachingUnionConverter.UseIn(remembering.Settings);
        Assert.Contains(remembering.Settings.Converters, static converter => converter is CachingUnionConverter);
        object[] events =
        [
            new Bought("tea", 3, 1.5m, FSharpOption<string>.Some("green"), system.DeadLetters),
            FSharpOption<int>.Some(7), FSharpResult<int, string>.NewError("sold out"), "text", 5,
        ];
        foreach (var one in events)
        {
            for (var time = 0; time < 2; time++)               // the second call uses the cache
            {
                var bytes = remembering.ToBinary(one);
                Assert.Equal(original.ToBinary(one), bytes);
                Assert.Equal(original.FromBinary(bytes, one.GetType()), remembering.FromBinary(bytes, one.GetType()));
            }
        }
    }

    private sealed record Bought(string Item, int Count, decimal Price, FSharpOption<string> Kind, IActorRef Buyer);
}
