using Xunit;
using Xunit.v3;

namespace Kv.Testing.Scheduling;

/// <summary>Gives each test class a collection of its own, as xUnit does by default, with a <see cref="TestSlot"/> as the collection's fixture.</summary>
/// <remarks>Directory.Build.targets installs it in the test projects. A class with its own <c>[Collection]</c> takes the fixtures of that definition.</remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class SlotCollectionFactory(IXunitTestAssembly testAssembly) : TestCollectionFactoryBase(testAssembly)
{
    /// <inheritdoc/>
    public override string DisplayName => "collection per class, in shared slots";

    /// <inheritdoc/>
    protected override IXunitTestCollection GetDefaultTestCollection(Type testClass) => new XunitTestCollection(
        TestAssembly,
        testClass.IsDefined(typeof(HeavyAttribute), inherit: true) ? typeof(HeavyClass) : typeof(LightClass),
        disableParallelization: false,
        $"Test collection for {testClass.FullName}");

    /// <summary>Definition of the collection of an ordinary class.</summary>
    public sealed class LightClass : ICollectionFixture<TestSlot>;

    /// <summary>Definition of the collection of a class with <see cref="HeavyAttribute"/>.</summary>
    public sealed class HeavyClass : ICollectionFixture<TwoSlots>;

    /// <summary>The fixture of a heavy class.</summary>
    public sealed class TwoSlots() : TestSlot(2);
}
