using System.ComponentModel;
using System.Reflection;
using Kv.Simulation.Extensions;
using Kv.Testing;
using Xunit;

namespace Kv.Simulation;

/// <summary>Checks the types that the packages Kv.Testing and Kv.Simulation bring into a user's project.</summary>
public sealed class PackagedTypeTests
{
    private static readonly Type[] _types = [.. typeof(PatientTestKit).Assembly.GetExportedTypes(), .. typeof(KvSimulation).Assembly.GetExportedTypes()];

    [Fact]
    public void IntelliSense_offers_only_the_types_for_users()
    {
        var offered = _types.Where(static type => !type.IsNested && type.GetCustomAttribute<EditorBrowsableAttribute>()?.State != EditorBrowsableState.Never);
        var names = offered.Select(static type => type.Name).Order(StringComparer.Ordinal);
        Assert.Equal([nameof(KvExtensionTest), nameof(KvScenario), nameof(KvSimulation), nameof(PatientTestKit), nameof(ViolationException)], names);
    }

    [Fact]
    public void The_packages_contain_no_test_and_no_command_line()
    {
        var methods = _types.SelectMany(static type => type.GetMethods());
        Assert.DoesNotContain(methods, static method => method.IsDefined(typeof(FactAttribute)));
        Assert.Null(typeof(KvSimulation).Assembly.EntryPoint);
    }
}
