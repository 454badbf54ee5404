using Akka.Configuration;

namespace Kv.Testing;

/// <summary>Akka's test kit with time-outs that are long enough for a busy machine.</summary>
/// <remarks>
/// Akka's default of 3 seconds is shorter than the pauses of a busy machine. The long time-out delays only failing tests. Always pass a duration to
/// <c>ExpectNoMsg</c>; otherwise it waits for the whole <see cref="Patience"/>.
/// </remarks>
public abstract class PatientTestKit : Akka.TestKit.Xunit.TestKit
{
    /// <summary>Time-out for expected messages, in real time.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    private static readonly Config s_patience =
        ConfigurationFactory.ParseString($"akka.test {{ single-expect-default = {Patience.TotalSeconds}s, filter-leeway = {Patience.TotalSeconds}s }}");

    /// <summary>Creates an actor system with additional configuration.</summary>
    protected PatientTestKit(string config = "")
        : this(ConfigurationFactory.ParseString(config))
    {
    }

    /// <summary>Creates an actor system with additional configuration. Its log goes to the test's output, which is shown if the test fails.</summary>
    protected PatientTestKit(Config config)
        : base(s_patience.WithFallback(config), null, Xunit.TestContext.Current.TestOutputHelper)
    {
    }

    /// <summary>Waits until a condition holds. Akka's own method would poll only every 6 seconds with this time-out.</summary>
    [System.Diagnostics.CodeAnalysis.SuppressMessage("Performance", "CA1822", Justification = "released as an instance method")]
    protected Task UntilAsync(Func<bool> condition) => Eventually.HoldsAsync(condition);
}
